package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const releasedSource = `package a
type T struct{ Field int }
func (*T) Method() {}
type I interface{ M() }
func F(int) {}
const Limit, OwnFeatureLevel = 10, 4
`

// tree is the files of a module, by path.
type tree map[string]string

func (files tree) write(t *testing.T, dir string) string {
	t.Helper()
	must(t, os.WriteFile(filepath.Join(dir, "go.mod"), []byte("module m\ngo 1.26\n"), 0o600))
	for name, text := range files {
		path := filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, []byte(text), 0o600))
	}
	return dir
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func edited(from, to string) tree {
	return tree{"a/a.go": strings.Replace(releasedSource, from, to, 1)}
}

func added(name, text string) tree { return tree{"a/a.go": releasedSource, name: text} }

// moved makes T an alias of an internal type, which is declared by text.
func moved(text string) tree {
	files := edited("type T struct{ Field int }\nfunc (*T) Method() {}", `import "m/internal/b"; type T = b.U`)
	files["internal/b/b.go"] = "package b; " + text
	return files
}

func TestCompare(t *testing.T) {
	released, err := newLoader().load(added("internal/old/old.go", "package old; func F() {}").write(t, t.TempDir()))
	must(t, err)
	for name, tt := range map[string]struct {
		files tree
		want  string // the start of the only problem; empty for none
	}{
		"new function":         {added("a/new.go", "package a; func G() {}"), ""},
		"new internal package": {added("a/internal/b/b.go", "package b"), ""},
		"new command":          {added("cmd/main.go", "package main; func main() {}"), ""},
		"intended package":     {added("intended/b.go", "package intended"), ""},
		"moved type":           {moved("type U struct{ Field int }; func (*U) Method() {}"), ""},
		"moved without method": {moved("type U struct{ Field int }"), "m/a: (*T).Method: removed"},
		"moved with a change":  {moved("type U struct{ Field bool }; func (*U) Method() {}"), "m/a: T.Field: changed"},
		"new public package":   {added("b/b.go", "package b"), "m/b: new public package"},
		"moved package":        {tree{"internal/a/a.go": releasedSource}, "m/a: the package has moved"},
		"removed function":     {edited("func F", "func f"), "m/a: F: removed"},
		"removed field":        {edited("Field", "field"), "m/a: T.Field: removed"},
		"removed method":       {edited("Method", "method"), "m/a: (*T).Method: removed"},
		"changed signature":    {edited("F(int)", "F(int64)"), "m/a: F: changed"},
		"changed constant":     {edited("= 10,", "= 11,"), "m/a: Limit: value changed"},
		"new feature level":    {edited("10, 4", "10, 5"), ""},
		"larger interface":     {edited("M() }", "M(); N() }"), "m/a: I.N: added"},
	} {
		t.Run(name, func(t *testing.T) {
			current, err := newLoader().load(tt.files.write(t, t.TempDir()))
			must(t, err)
			got := append(compare(released, current), unintended(released, current, []string{"m/intended"})...)
			if len(got) != min(len(tt.want), 1) || !strings.HasPrefix(strings.Join(got, ""), tt.want) {
				t.Errorf("problems %q, want %q", got, tt.want)
			}
		})
	}
}

func TestCheckComparesWithTheHistory(t *testing.T) {
	dir := tree{"a/a.go": releasedSource}.write(t, t.TempDir())
	snapshot := func() string {
		out, err := run(dir, "sh", "-c", "git init -q && git add . && git write-tree")
		must(t, err)
		return strings.TrimSpace(string(out))
	}
	older := snapshot()
	added("b/b.go", "package b; func G() {}").write(t, dir)
	newer := snapshot()
	must(t, check(dir, older, newer))
	edited("func F", "func f").write(t, dir)
	tree{"b/b.go": "package b"}.write(t, dir)
	for want, commits := range map[string][]string{
		"F: removed": {older}, "G: removed": {older, newer}, "differ from " + older: {older, newer}, "git fetch --unshallow": {"missing"},
	} {
		err := check(dir, commits...)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("commits %s: %v, want %q", commits, err, want)
		}
	}
}

func TestCompareWithAReleaseThatHasAliases(t *testing.T) {
	load := func(files tree) publicPackages {
		packages, err := newLoader().load(files.write(t, t.TempDir()))
		must(t, err)
		return packages
	}
	const whole = "type U struct{ Field int }; func (*U) Method() {}"
	for text, want := range map[string]string{whole: "", "type U struct{ Field int }": "T).Method: removed"} {
		current := load(moved(text))
		compare(load(tree{"a/a.go": releasedSource}), current) // an older release comes first
		if got := strings.Join(compare(load(moved(whole)), current), "\n"); (got == "") != (want == "") || !strings.HasSuffix(got, want) {
			t.Errorf("problems %q, want %q", got, want)
		}
	}
}
