//go:build blackbox

package manual

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

// ownNetwork marks the process that TestGuides has started in a network namespace.
const ownNetwork = "GUIDES_HAVE_A_NETWORK"

// packaged adds to machines what the guides need. With sudo, rondo sees the machine's /etc, and so finds the node's file by itself.
const packaged = `
sudo() {
	if [ "$1" = rondo ]; then unshare --mount sh -c 'mount --bind ../etc /etc && exec "$@"' - "$@"; else "${@/#\/etc\/rondo/../etc/rondo}"; fi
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

// TestGuides follows the four guides on one cluster, while a Celery application runs. testdata/guides.sh has the story.
// The test has a network of its own, because the guides' commands have fixed addresses, and also try the default address.
func TestGuides(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes minutes")
	}
	python := testenv.Python(t)
	for _, tool := range []string{"redis-server", "redis-cli", "prometheus", "promtool"} {
		harness.Tool(t, tool)
	}
	if os.Getenv(ownNetwork) == "" {
		rerunInOwnNetwork(t)
		return
	}
	s3, dir := harness.StartS3(t), t.TempDir()
	places := strings.NewReplacer("https://s3.example.com", s3.Endpoint, "ACCESS-KEY", s3.AccessKey, "SECRET-KEY", s3.SecretKey)
	for _, guide := range []string{"production", "move", "incidents", "upgrade"} {
		saveBlocks(t, dir, guide, places)
	}
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	files := fmt.Sprintf("python=%q; ln -s %q blocks; cp %q/{deploy/monitoring/alerts.yml,test/manual/testdata/jobs.py} .\n", python, dir, root)
	shellUnder(t, []string{"env"}, machines+packaged+files+read(t, "testdata/guides.sh"), "3\nAll 3 nodes are up\n0 jobs are lost\n")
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
