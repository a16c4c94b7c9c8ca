//go:build blackbox

package upgrade

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/internal/test/harness"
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

// A node that ignored --at would restore only the backup.
func TestLastReleaseRefusesRestoreToATime(t *testing.T) {
	skipIfShort(t)
	to := filepath.Join(t.TempDir(), "repository")
	source := harness.StartRondo(t, harness.Options{Flags: []string{"--backup.to", to, "--backup.continuous=yes"}})
	_, err := source.Run("admin", "backup")
	harness.Must(t, err)
	ring := startLastRelease(t, 3)
	ring.Nodes[0].Stop()
	ring.Nodes[0].Upgrade()
	awaitWhole(t, ring)
	for i, want := range []string{"does not know --at", `unknown field "at"`} {
		out := []byte("not uploaded yet")
		for poll, began := time.Tick(time.Second), time.Now(); strings.Contains(string(out), "not uploaded yet") && time.Since(began) < time.Minute; <-poll {
			args := []string{"admin", "restore", "latest", "--at", "latest", "--rename", "--from", to, "--addr", ring.Nodes[i].Admin}
			out, err = exec.CommandContext(t.Context(), os.Getenv("RONDO_BIN"), args...).CombinedOutput()
		}
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("%v: %v\n%s", ring.Nodes[i], err, out)
		}
	}
}
