//go:build blackbox

package upgrade

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/rondokv/rondo/internal/test/harness"
)

// An old node would ignore --to, and keep its part of the backup on its own disk.
func TestBackupToARepositoryNeedsAllNodesUpgraded(t *testing.T) {
	skipIfShort(t)
	ring := harness.StartRing(t, 3, harness.Options{Binary: release{3, "c0c2524"}.binary(t)})
	to, first := filepath.Join(t.TempDir(), "repository"), ring.Nodes[0]
	refused := func(at *harness.Node) {
		t.Helper()
		asker := *first // the new program, with the address of another node
		asker.Admin = at.Admin
		if out, err := asker.Run("admin", "backup", "monday", "--to", to); err == nil || !strings.Contains(err.Error(), "older version") {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	for i, n := range ring.Nodes {
		n.Stop()
		n.Upgrade()
		for _, each := range ring.Nodes {
			ring.AwaitWhole(t, each)
		}
		if i == 0 {
			refused(first)
			refused(ring.Nodes[1])
			// After a local backup, an old node answers with its id.
			if out, err := first.Run("admin", "backup", "local"); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			refused(first)
		}
	}
	if out, err := first.Run("admin", "backup", "monday", "--to", to); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
