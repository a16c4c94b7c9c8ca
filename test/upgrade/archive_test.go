//go:build blackbox

package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// One range begins under the last release and outlasts the upgrade, while the tools of both releases read and prune the repository.
func TestRangeGoesOnDuringUpgrade(t *testing.T) {
	skipIfShort(t)
	ctx, to := t.Context(), filepath.Join(t.TempDir(), "repository")
	ring := startLastRelease(t, 3, "--backup.to", to)
	target := harness.StartRondo(t, harness.Options{})
	oldTool, newTool, restored := ring.Nodes[0].Options.Binary, target.Options.Binary, connect(t, target, 0)
	if newTool == "" {
		newTool = os.Getenv("RONDO_BIN")
	}

	// After round i, the counter of each node is i+1.
	var rounds []string
	write := func() {
		for i, n := range ring.Nodes {
			harness.Must(t, connect(t, n, 0).Incr(ctx, fmt.Sprint("counter", i)).Err())
		}
		<-time.After(5 * time.Millisecond)
		rounds = append(rounds, fmt.Sprint(time.Now().UnixMilli()))
		<-time.After(5 * time.Millisecond)
	}
	check := func(tool string, round int) {
		t.Helper()
		harness.Must(t, restored.FlushAll(ctx).Err())
		harness.Eventually(t, harness.Patience, "the restore of a round", func() error {
			err := runTool(t, tool, "backup", "restore-keys", "base", "--at", rounds[round], "--from", to, "--all", "--to", "redis://"+target.Forward)
			if err != nil {
				<-time.After(time.Second) // each attempt starts a process
			}
			return err
		})
		want := fmt.Sprint([]int{round + 1, round + 1, round + 1}, " old")
		if got := fmt.Sprint(restored.MGet(ctx, "counter0", "counter1", "counter2").Val(), " ", restored.Get(ctx, "base").Val()); got != want {
			t.Errorf("%s restores round %d as %s; want %s", tool, round, got, want)
		}
	}

	first := connect(t, ring.Nodes[0], 0)
	harness.Must(t, first.Set(ctx, "base", "old", 0).Err())
	harness.Must(t, first.ConfigSet(ctx, "backup.continuous", "yes").Err())
	harness.Must(t, runTool(t, oldTool, "admin", "backup", "base", "--addr", ring.Nodes[0].Admin))
	write()
	check(newTool, 0)
	for i, n := range ring.Nodes {
		n.Stop()
		n.Upgrade()
		awaitWhole(t, ring)
		write()
		for _, tool := range []string{oldTool, newTool} {
			harness.Must(t, runTool(t, tool, "backup", "prune", to))
			check(tool, i+1)
			harness.Must(t, runTool(t, tool, "backup", "verify", to))
		}
	}
	for round := range rounds {
		check(newTool, round)
	}
	check(oldTool, len(rounds)-1)

	harness.Must(t, runTool(t, newTool, "admin", "restore", "--at", rounds[0], "--replace", "--addr", ring.Nodes[0].Admin))
	awaitWhole(t, ring)
	if got := fmt.Sprint(connect(t, ring.Nodes[1], 0).MGet(ctx, "base", "counter0", "counter1", "counter2").Val()); got != "[old 1 1 1]" {
		t.Errorf("the restored cluster has %s", got)
	}
}
