//go:build blackbox

package chaos

import (
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/stress"
)

const levelWithin = time.Minute

// TestHints: while a node is dead, keys are written without it. When it is back,
// what the others kept for it brings it level, which it then shows alone.
func TestHints(t *testing.T) {
	keys := harness.Number(t, "HINTS", 100_000, 4_000)
	c := newScene(t, 3)
	away, others := c.Nodes[2], c.Nodes[:2]
	id := c.idOf(away)
	away.Kill()
	for _, n := range others {
		c.await(n, "GET hints:ready")
	}
	began := time.Now()
	again := stress.Dataset(keys).Write(t, others...)
	wrote := time.Since(began)
	kept, size := c.hints(others), 0.0
	for _, n := range others {
		size += metric(n, "rondo_hint_bytes", id)
	}
	t.Logf("%d keys of %d bytes written at QUORUM in %v (%.0f a second) without node %d, %d of the writes more than once; %.0f hints of %.1f MiB kept for it", keys, stress.ValueBytes,
		wrote.Round(time.Millisecond), float64(keys)/wrote.Seconds(), away.Number, again, kept, size/(1<<20))
	if kept < float64(keys) || size < float64(keys)*stress.ValueBytes {
		t.Errorf("%.0f hints of %.0f bytes for %d keys", kept, size, keys)
	}

	began = time.Now()
	away.Launch()
	c.await(away, "GET hints:back")
	ready := time.Since(began)
	// A key that was written more than once counts as often in what was stored.
	harness.Until(t, levelWithin, "the hints are delivered", func() bool { return c.hints(others) <= float64(again) })
	took := time.Since(began)
	for _, n := range others {
		c.awaitMetric(n, "rondo_hint_bytes", 0)
	}
	bytes := metric(away, "rondo_store_applied_bytes_total", "")
	t.Logf("node %d took clients %v after its start and was level after %v: %.0f hints, %.1f MiB stored there, %.0f hints and %.1f MiB a second", away.Number,
		ready.Round(time.Millisecond), took.Round(time.Millisecond), kept, bytes/(1<<20), kept/took.Seconds(), bytes/(1<<20)/took.Seconds())

	// Alone it can have them from nowhere else.
	for _, n := range others {
		n.Kill()
	}
	readAlone(t, away, keys)
}

// hints are how many rows nodes keep for others, by their counters.
func (s *scene) hints(nodes []*harness.Node) (sum float64) {
	for _, n := range nodes {
		sum += metric(n, "rondo_core_hints_stored_total", "") - metric(n, "rondo_core_hints_replayed_total", "")
	}
	return sum
}

// readAlone checks a dataset at ONE, through the cluster port of the only node that runs.
func readAlone(t *testing.T, n *harness.Node, keys int) {
	t.Helper()
	stress.Bulk{Count: keys, Setup: []string{"READONLY"}, Command: func(i int) ([]string, string) {
		key, value := stress.Dataset(keys).Entry(i)
		return []string{"AT", "ONE", "GET", key}, stress.String(value)
	}}.Run(t, n.Clients)
}
