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
)

const docs = "../../docs/"

// blocks returns the text of all a page's fenced blocks in one language.
func blocks(t *testing.T, page, language string) string {
	t.Helper()
	var text string
	fenced := regexp.MustCompile("(?ms)^```" + language + "\n(.*?)^```$")
	for _, match := range fenced.FindAllStringSubmatch(read(t, docs+page), -1) {
		text += match[1]
	}
	if text == "" {
		t.Fatalf("%s has no %s block", page, language)
	}
	return text
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// write stores text in a file of dir, and returns the file's path.
func write(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func run(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", name, err, out)
	}
	return string(out)
}

// configured returns the options of a node that has a page's settings.
func configured(t *testing.T, page string) harness.Options {
	t.Helper()
	return harness.Options{Flags: []string{"--config", write(t, t.TempDir(), "rondo.yml", blocks(t, page, "yaml"))}}
}

// prelude sends the shell's output to a file that stands for the reader's terminal. It points redis-cli to the test's node, and
// makes it print as in a terminal unless its output goes to a pipe.
const prelude = `exec >%q 2>&1
redis-cli() {
	local format=--no-raw
	[ -p /dev/stdout ] && format=--raw
	%q -h %s -p %d $format "$@"
}
`

// replay types the commands of a console block into a shell, and returns what the terminal then shows.
func replay(t *testing.T, node *harness.Node, console string) string {
	t.Helper()
	return replayAt(t, node.Clients, console)
}

// replayAt is replay for any port of a node.
func replayAt(t *testing.T, address, console string) string {
	t.Helper()
	cli := harness.Tool(t, "redis-cli")
	host, port := harness.HostPort(t, address)
	terminal := filepath.Join(t.TempDir(), "terminal")
	script := fmt.Sprintf(prelude, terminal, cli, host, port)
	for line := range strings.Lines(console) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			script += "cat <<'TYPED'\n" + line + "TYPED\n" + command
		}
	}
	run(t, harness.Tool(t, "bash"), "-c", script)
	return read(t, terminal)
}
