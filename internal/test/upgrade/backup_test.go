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

// An old node cannot encrypt, so it must upload nothing, whichever node gets the command.
func TestEncryptedBackupWaitsForTheUpgrade(t *testing.T) {
	skipIfShort(t)
	ring := harness.StartRing(t, 3, harness.Options{Binary: lastRelease().binary(t)})
	upgraded, old, to := ring.Nodes[0], ring.Nodes[1], filepath.Join(t.TempDir(), "repository")
	upgraded.Stop()
	upgraded.SetBinary("")
	upgraded.StartWith("--backup.public-keys", "age1m9dqup3rg6acmhxykzzpvj49vuwluvh5cpx4fqgcxrzm7rpeaeuq04cajm")
	for _, n := range ring.Nodes {
		ring.AwaitWhole(t, n)
	}
	for _, c := range []struct {
		leader *harness.Node
		want   string
	}{{old, "the same keys"}, {upgraded, "needs a newer rondo"}, {old, "needs a newer rondo"}} {
		out, err := c.leader.Run("admin", "backup", "--to", to)
		stored, _ := filepath.Glob(filepath.Join(to, "*", "*", "*"))
		if err == nil || !strings.Contains(err.Error(), c.want) || len(stored) > 0 {
			t.Fatalf("%v; want %q. Stored: %q\n%s", err, c.want, stored, out)
		}
	}
}
