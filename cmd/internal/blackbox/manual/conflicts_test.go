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

	"github.com/rondokv/rondo/cmd/internal/blackbox/harness"
)

// blocks returns the text of all the page's fenced blocks in one language.
func blocks(t *testing.T, language string) string {
	t.Helper()
	var text string
	fenced := regexp.MustCompile("(?ms)^```" + language + "\n(.*?)^```$")
	for _, match := range fenced.FindAllStringSubmatch(read(t, "../../../../docs/conflicts.md"), -1) {
		text += match[1]
	}
	if text == "" {
		t.Fatalf("the page has no %s block", language)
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

func startNode(t *testing.T) *harness.Node {
	t.Helper()
	config := write(t, t.TempDir(), "rondo.yml", blocks(t, "yaml"))
	return harness.StartRondo(t, harness.Options{Flags: []string{"--config", config}})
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

func TestCartWithRedisCLI(t *testing.T) {
	cli := harness.Tool(t, "redis-cli")
	host, port := harness.HostPort(t, startNode(t).Clients)
	terminal := filepath.Join(t.TempDir(), "terminal")
	script := fmt.Sprintf(prelude, terminal, cli, host, port)
	want := blocks(t, "console")
	for line := range strings.Lines(want) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			script += "cat <<'TYPED'\n" + line + "TYPED\n" + command
		}
	}
	run(t, harness.Tool(t, "bash"), "-c", script)

	context := regexp.MustCompile(`(?m)^1\) "[\w-]{22,}"$`) // 22 characters hold the 128 bits of a context's checksum
	if got := context.ReplaceAllString(read(t, terminal), `1) "..."`); got != want {
		t.Errorf("the terminal shows:\n%s\nthe page shows:\n%s", got, want)
	}
}

func TestCartWithGoRedis(t *testing.T) {
	const pageAddress = "127.0.0.1:7379"
	listing := blocks(t, "go")
	if !strings.Contains(listing, pageAddress) {
		t.Fatalf("the program does not connect to %s, so the test cannot point it to its own node", pageAddress)
	}
	dir, address := t.TempDir(), startNode(t).Forward
	program := filepath.Join(dir, "cart")
	run(t, "go", "build", "-ldflags=-s -w", "-o", program,
		write(t, dir, "main.go", strings.ReplaceAll(listing, pageAddress, address)),
		write(t, dir, "crowd.go", read(t, "testdata/crowd.go.txt")))

	if got, want := run(t, program), blocks(t, "text"); got != want {
		t.Errorf("the program prints:\n%s\nthe page shows:\n%s", got, want)
	}
	if got, want := run(t, program, address), "2 attempts, 65 items\n"; got != want {
		t.Errorf("an update that meets TOOMANYSIBLINGS: got %q, want %q", got, want)
	}
}
