//go:build blackbox

package upgrade

import (
	"fmt"
	"path/filepath"
	"testing"
)

func TestBackupDuringUpgrade(t *testing.T) {
	skipIfShort(t)
	ring := startLastRelease(t, 3)
	to := filepath.Join(t.TempDir(), "repository")
	for i, n := range ring.Nodes {
		n.Stop()
		n.Upgrade()
		awaitWhole(t, ring)
		for _, args := range [][]string{{fmt.Sprint("local", i)}, {fmt.Sprint("uploaded", i), "--to", to}} {
			out, err := n.Run(append([]string{"admin", "backup"}, args...)...)
			if err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
		}
	}
}
