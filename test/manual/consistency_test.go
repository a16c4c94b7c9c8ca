//go:build blackbox

package manual

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

const consistencyPage = "consistency.md"

// programFor returns the page's program in a language, for a node that has the page's settings.
func programFor(t *testing.T, language string) string {
	t.Helper()
	node := harness.StartRondo(t, configured(t, consistencyPage))
	return strings.ReplaceAll(blocks(t, consistencyPage, language), "127.0.0.1:7379", node.Forward)
}

func wantLevels(t *testing.T, got string) {
	t.Helper()
	if want := blocks(t, consistencyPage, "text"); got != want {
		t.Errorf("the program prints:\n%s\nthe page shows:\n%s", got, want)
	}
}

func TestClientForEachLevelWithGoRedis(t *testing.T) {
	dir := t.TempDir()
	program := filepath.Join(dir, "levels")
	run(t, "go", "build", "-ldflags=-s -w", "-o", program, write(t, dir, "main.go", programFor(t, "go")))
	wantLevels(t, run(t, program))
}

func TestClientForEachLevelWithRedisPy(t *testing.T) {
	wantLevels(t, run(t, testenv.Python(t), "-c", programFor(t, "python")))
}
