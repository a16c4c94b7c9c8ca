package admin

import (
	"maps"
	"testing"

	"github.com/rondokv/rondo/embedded"
	"github.com/rondokv/rondo/test/harness"
)

// startEmbedded starts a standalone node for a test that needs no process.
func startEmbedded(t *testing.T, settings map[string]string) *embedded.Node {
	t.Helper()
	all := map[string]string{"operation-timeout": "2m"}
	maps.Copy(all, settings)
	n, err := embedded.Start(t.Context(), embedded.Config{Dir: t.TempDir(), Settings: all})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	})
	return n
}

// The node restarts for the restore, and must not choose other free ports.
func TestRestoreKeepsTheAddressesOfAnEmbeddedNode(t *testing.T) {
	t.Parallel()
	repository := t.TempDir()
	n := startEmbedded(t, nil)
	for _, args := range [][]string{{"backup", "monday", "--to", repository}, {"restore", "monday", "--from", repository, "--replace"}} {
		harness.Dial(t, n.Addr()).Do("INCR", "count")
		if code, out, errs := command(t, nil, append([]string{"admin", "--addr", n.AdminAddr()}, args...)...); code != 0 {
			t.Fatalf("%s: %d: %s%s", args[0], code, out, errs)
		}
	}
	if got := harness.Dial(t, n.Addr()).Do("GET", "count"); got != "$1\r\n1\r\n" {
		t.Errorf("GET = %q", got)
	}
}
