//go:build blackbox

package manual

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

// ownNetwork marks the process that TestGuides has started in a network namespace.
const ownNetwork = "GUIDES_HAVE_A_NETWORK"

// packaged adds to machines what the guides need. With sudo, rondo is the machine's release, and finds the node's file in /etc.
const packaged = `
sudo() {
	if [ "$1" = rondo ]; then
		unshare --mount sh -c 'mount --bind ../etc /etc && exec "$@"' - "$(command -v ./installed || echo rondo)" "${@:2}"
	elif [ "$1" = /usr/share/rondo/upgrade-check ]; then
		env $(variables) ./installed upgrade check --config ../etc/rondo/rondo.yml
	else
		"${@/#\/etc\//../etc/}"
	fi
}
apt() { [ "$1" = install ] && mv "$2" installed; }
journalctl() { tail -n 5 log; }
`

// saveBlocks writes each block of a guide to a file in dir, such as "incidents A dead disk.sh" and "incidents A dead disk.2.sh".
func saveBlocks(t *testing.T, dir, guide string, places *strings.Replacer) {
	t.Helper()
	for _, section := range strings.Split(read(t, docs+guide+".md"), "\n## ") {
		heading, _, _ := strings.Cut(section, "\n")
		for i, m := range regexp.MustCompile("(?ms)^```(\\w+)\n(.*?)^```$").FindAllStringSubmatch(section, -1) {
			name := guide + " " + heading
			if i > 0 {
				name += fmt.Sprint(".", i+1)
			}
			write(t, dir, name+"."+m[1], places.Replace(m[2]))
		}
	}
}

// TestGuides follows the guides while a Celery application runs. Each story has a cluster of its own, and a script in testdata.
// The test has a network of its own, because the guides' commands have fixed addresses, and also try the default address.
func TestGuides(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes minutes")
	}
	t.Parallel()
	python := testenv.Python(t)
	for _, tool := range []string{"redis-server", "redis-cli", "prometheus", "promtool", "openssl", "curl"} {
		harness.Tool(t, tool)
	}
	for _, s := range []story{
		{"new", []string{"production *", "move *", "incidents *", "security Change a password*"}, "All 3 nodes are up\n0 jobs are lost\n"},
		{"upgraded", []string{"upgrade *"}, "3 nodes run 0.9\n1 check has refused\n3 nodes run 0.9\n3 nodes run this release\n0 jobs are lost\n"},
	} {
		t.Run(s.name, func(t *testing.T) {
			if os.Getenv(ownNetwork) == "" {
				rerunInOwnNetwork(t)
				return
			}
			s.run(t, python)
		})
	}
}

// story is a reader's way through the guides.
type story struct {
	name   string   // its script is testdata/guides-NAME.sh
	covers []string // patterns of saved blocks, all of which the script must run
	want   string   // see shell
}

func (s story) run(t *testing.T, python string) {
	s3, dir := harness.StartS3(t), t.TempDir()
	places := strings.NewReplacer("https://s3.example.com", s3.Endpoint, "ACCESS-KEY", s3.AccessKey, "SECRET-KEY", s3.SecretKey)
	for _, guide := range []string{"production", "move", "incidents", "upgrade", "security"} {
		saveBlocks(t, dir, guide, places)
	}
	root, err := filepath.Abs("../..")
	harness.Must(t, err)
	last, err := filepath.Abs(harness.LastRelease(t))
	harness.Must(t, err)
	files := fmt.Sprintf("python=%q; last_release=%q; ln -s %q blocks; cp %q/{deploy/monitoring/alerts.yml,test/manual/testdata/jobs.py} .\n",
		python, last, dir, root)
	script := read(t, "testdata/guides.sh") + read(t, "testdata/guides-"+s.name+".sh")
	shellUnder(t, []string{"env"}, machines+packaged+files+script, s.want)

	for _, pattern := range s.covers {
		saved, err := filepath.Glob(filepath.Join(dir, pattern))
		if err != nil || len(saved) == 0 {
			t.Errorf("no block matches %q: %v", pattern, err)
		}
		for _, block := range saved {
			if !strings.HasSuffix(block, ".used") && !slices.Contains(saved, block+".used") {
				t.Errorf("%s has not run", filepath.Base(block))
			}
		}
	}
}

func rerunInOwnNetwork(t *testing.T) {
	t.Helper()
	t.Parallel()
	const addresses = "ip link set lo up && ip address add 10.0.0.254/24 dev lo"
	if out, err := exec.CommandContext(t.Context(), "unshare", "--net", "--mount", "sh", "-c", addresses).CombinedOutput(); err != nil {
		harness.Missing(t, fmt.Sprintf("a network namespace: %v: %s", err, out))
	}
	out := run(t, "unshare", "--net", "sh", "-c", addresses+` && exec env "$@"`, "-", ownNetwork+"=1", os.Args[0], "-test.v", "-test.run", "^"+t.Name()+"$")
	if !strings.Contains(out, "--- PASS: "+t.Name()) {
		t.Skip(out)
	}
	t.Log(out)
}
