//go:build blackbox

package packages

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/version"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

func TestConfigurationLoads(t *testing.T) {
	shipped := read(t, checkout("deploy/package/rondo.yml"))
	load := func(text string) conf.Loaded {
		file := filepath.Join(t.TempDir(), "rondo.yml")
		write(t, file, text)
		l, err := conf.Load(nil, file, nil)
		must(t, err)
		return l
	}
	if l := load(shipped); l.Dir != "/var/lib/rondo" || l.Listen != "127.0.0.1:6379" {
		t.Errorf("the node would keep its data in %s, and listen on %s", l.Dir, l.Listen)
	}
	examples := regexp.MustCompile(`(?m)^#([a-z].*)$`).FindAllStringSubmatch(shipped, -1)
	if len(examples) == 0 {
		t.Error("found no examples")
	}
	for _, example := range examples {
		load(shipped + example[1])
	}
}

// A node only warns about a variable that resembles no setting.
func TestVariablesAreSettings(t *testing.T) {
	known := map[string]bool{"RONDO_CONFIG": true, "RONDO_CACERT": true} // the second is for rondo admin
	for _, s := range conf.Settings() {
		known["RONDO_"+strings.ToUpper(strings.NewReplacer(".", "_", "-", "_").Replace(s.Name))] = true
	}
	set := regexp.MustCompile(`(RONDO_[A-Z_]+)[=:,]`)
	found := 0
	must(t, filepath.WalkDir(checkout("deploy"), func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		for _, m := range set.FindAllStringSubmatch(regexp.MustCompile(`(?m)#.* .*$`).ReplaceAllString(read(t, path), ""), -1) {
			if found++; !known[m[1]] {
				t.Errorf("%s sets %s, which is no setting", path, m[1])
			}
		}
		return nil
	}))
	if found == 0 {
		t.Error("found no variables")
	}
}

func TestImageGetsAllSources(t *testing.T) {
	ignore := read(t, checkout(".dockerignore"))
	for _, dir := range strings.Fields(run(t, "go", "list", "-deps", "-f", "{{if and .Module .Module.Main}}{{.ImportPath}}{{end}}", checkout("cmd/rondo"))) {
		top, _, _ := strings.Cut(strings.TrimPrefix(dir, "github.com/rondokv/rondo/"), "/")
		if !strings.Contains(ignore, "\n!"+top+"\n") {
			t.Fatalf("the binary needs %s: add !%s to .dockerignore", dir, top)
		}
	}
}

func TestPackagesHaveTheSourcesVersion(t *testing.T) {
	got, _, _ := strings.Cut(run(t, checkout("deploy/package/version")), "+")
	if want := strings.Replace(version.Number, "-", "~", 1); got != want {
		t.Errorf("the packages have the version %s, want %s", got, want)
	}
}

func TestVersionsSort(t *testing.T) {
	harness.Tool(t, "dpkg")
	t.Setenv("GIT_CONFIG_GLOBAL", "/dev/null")
	dir, previous := t.TempDir(), "0"
	const tools = `commit() { git add -A; GIT_COMMITTER_DATE="2026-01-$1T12:00:00Z" git -c user.name=a -c user.email=a@example.com commit -q --allow-empty -m x; }
number() { echo "const Number = \"$1\"" >internal/version/version.go; }
mkdir -p "$1/rondo/internal/version" "$1/rondo/deploy/package"; cd "$1/rondo"; cp "$2" deploy/package
`
	for _, step := range []struct{ script, want string }{
		{"number 0.8.0", `0\.8\.0`},
		{"number 0.9.0; (cd ..; git init -q; commit 01)", `0\.9\.0`}, // an archive inside another checkout
		{"git init -q; commit 01", `0\.9\.0\+git20260101120000\.[0-9a-f]{8}`},
		{"commit 02; git tag v0.1.0", `0\.9\.0\+git20260102120000\.[0-9a-f]{8}`},
		{"number 1.0.0-rc.1; commit 02; git tag v1.0.0-rc.1", `1\.0\.0~rc\.1`},
		{"commit 03", `1\.0\.0~rc\.1\+git20260103120000\.[0-9a-f]{8}`},
		{"number 1.0.0; commit 03; git tag v1.0.0", `1\.0\.0`},
		{"commit 04", `1\.0\.0\+git20260104120000\.[0-9a-f]{8}`},
		{"touch new", `1\.0\.0\+git20260104120000\.[0-9a-f]{8}\.dirty`},
		{"rm new; number 1.0.1; commit 05; git tag v1.0.1", `1\.0\.1`},
	} {
		version := run(t, "sh", "-ec", tools+step.script+"; deploy/package/version", "sh", dir, checkout("deploy/package/version"))
		if !regexp.MustCompile("^" + step.want + "$").MatchString(version) {
			t.Fatalf("after %q the version is %s, want %s", step.script, version, step.want)
		}
		run(t, "dpkg", "--compare-versions", previous, "lt", version)
		testenv.FullOnly(t, "order in rpm", func() {
			if order := run(t, harness.Tool(t, "rpm"), "--eval", `%{lua: print(rpm.vercmp("`+previous+`", "`+version+`"))}`); order != "-1" {
				t.Errorf("rpm compares %s with %s as %s", previous, version, order)
			}
		})
		previous = version
	}
}

func TestLinters(t *testing.T) {
	needFullRun(t, "lintian", "shellcheck")
	run(t, "sh", "-ec", `cd "$1"; sha256sum --check SHA256SUMS; test "$(wc -l <SHA256SUMS)" = 6`, "sh", built(t, "now"))
	run(t, "sh", "-ec", `cd "$1"; shellcheck $(grep -l '^#!' *)`, "sh", checkout("deploy/package"))
	run(t, "sh", "-ec", `cd "$1"; shellcheck manifest; shellcheck --shell=sh rondo/hooks/*`, "sh", checkout("deploy/helm"))
	t.Log(run(t, "lintian", "--allow-root", "--fail-on", "error,warning", built(t, "next/*.deb")))
}
