//go:build blackbox

package manual

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

const conflictsPage = "conflicts.md"

func startNode(t *testing.T) *harness.Node {
	t.Helper()
	return harness.StartRondo(t, configured(t, conflictsPage))
}

func TestCartWithRedisCLI(t *testing.T) {
	want := blocks(t, conflictsPage, "console")
	context := regexp.MustCompile(`(?m)^1\) "[\w-]{22,}"$`) // 22 characters hold the 128 bits of a context's checksum
	if got := context.ReplaceAllString(replay(t, startNode(t), want), `1) "..."`); got != want {
		t.Errorf("the terminal shows:\n%s\nthe page shows:\n%s", got, want)
	}
}

func TestCartWithGoRedis(t *testing.T) {
	const pageAddress = "127.0.0.1:7379"
	listing := blocks(t, conflictsPage, "go")
	if !strings.Contains(listing, pageAddress) {
		t.Fatalf("the program does not connect to %s, so the test cannot point it to its own node", pageAddress)
	}
	dir, address := t.TempDir(), startNode(t).Forward
	program := filepath.Join(dir, "cart")
	run(t, "go", "build", "-ldflags=-s -w", "-o", program,
		write(t, dir, "main.go", strings.ReplaceAll(listing, pageAddress, address)),
		write(t, dir, "crowd.go", read(t, "testdata/crowd.go.txt")))

	if got, want := run(t, program), blocks(t, conflictsPage, "text"); got != want {
		t.Errorf("the program prints:\n%s\nthe page shows:\n%s", got, want)
	}
	if got, want := run(t, program, address), "2 attempts, 65 items\n"; got != want {
		t.Errorf("an update that meets TOOMANYSIBLINGS: got %q, want %q", got, want)
	}
}
