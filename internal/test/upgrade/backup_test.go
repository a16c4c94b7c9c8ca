//go:build blackbox

package upgrade

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rondokv/rondo/internal/test/harness"
)

// An old node would ignore --to, and keep its part of the backup on its own disk.
func TestBackupToARepositoryIsRefusedByTooOldNode(t *testing.T) {
	n := startOldCluster(t).Nodes[0]
	n.SetBinary("") // for the command only: the old server still runs
	out, err := n.Run("admin", "backup", "monday", "--to", filepath.Join(t.TempDir(), "repository"))
	if err == nil || !strings.Contains(err.Error(), "older version") {
		t.Fatalf("%v\n%s", err, out)
	}
}

func TestBackupDuringUpgrade(t *testing.T) {
	skipIfShort(t)
	ring := harness.StartRing(t, 3, harness.Options{Binary: lastRelease().binary(t)})
	to := filepath.Join(t.TempDir(), "repository")
	for i, n := range ring.Nodes {
		n.Stop()
		n.Upgrade()
		for _, each := range ring.Nodes {
			ring.AwaitWhole(t, each)
		}
		for _, args := range [][]string{{fmt.Sprint("local", i)}, {fmt.Sprint("uploaded", i), "--to", to}} {
			out, err := n.Run(append([]string{"admin", "backup"}, args...)...)
			if err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
		}
	}
}
