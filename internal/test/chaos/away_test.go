//go:build blackbox

package chaos

import (
	"testing"
	"time"

	"github.com/rondokv/rondo/internal/admin/adminapi"
	"github.com/rondokv/rondo/internal/test/harness"
	"github.com/rondokv/rondo/internal/test/stress"
)

// TestAway: a node is away for longer than hints are kept, while keys are written and others deleted, and one that keeps hints for it is killed. Back, it
// comes level by itself within two repair intervals, what was deleted stays deleted, and at no moment do the nodes say that all copies are level while they are not.
func TestAway(t *testing.T) {
	keys := harness.Number(t, "AWAY", 100_000, 5_000)
	interval := time.Duration(harness.Number(t, "AWAY_INTERVAL", 60, 5)) * time.Second
	c := newScene(t, 3, "--repair.interval", interval.String(), "--hints.window", "2s")
	old := keys / 10
	stress.Dataset(old).Write(t, c.Nodes...)
	away, others := c.Nodes[2], c.Nodes[:2]
	away.Kill()
	for _, n := range others {
		c.await(n, "GET hints:ready")
	}
	<-time.After(3 * time.Second) // the window
	stress.Dataset(keys).Write(t, others...)
	for i := range old {
		key, _ := stress.Dataset(keys).Entry(i)
		c.await(others[0], "DEL "+key)
	}
	if status, err := others[0].Status(); err != nil || status.Copies == nil || status.Copies.Level > 0 {
		t.Errorf("while a node is down, the ring is %+v: %v", status, err)
	}
	others[1].Kill()
	others[1].Launch()
	away.Launch()
	began := time.Now()
	for _, n := range c.Nodes[1:] {
		c.await(n, "GET hints:back")
	}

	// The nodes say how many partitions are level. All of them: then the one that was away must have everything.
	c.Patience = 2*interval + time.Minute - time.Since(began)
	c.AwaitStatus(others[0], "all copies are in sync", func(r *adminapi.Ring) bool { return r.Copies != nil && r.Copies.Level == r.Partitions })
	took := time.Since(began)
	t.Logf("%d keys written and %d deleted while a node was away: level after %v, the interval is %v", keys-old, old, took.Round(time.Second), interval)
	for _, n := range others {
		n.Kill()
	}
	readAlone(t, away, keys, old)
}
