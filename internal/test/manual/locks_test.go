//go:build blackbox

package manual

import (
	"testing"

	"github.com/rondokv/rondo/internal/test/harness"
)

const locksPage = "queues.md"

func checkLocks(t *testing.T, node *harness.Node) {
	t.Helper()
	want := blocks(t, locksPage, "console")
	if got := replay(t, node, want); got != want {
		t.Errorf("the terminal shows:\n%s\nthe page shows:\n%s", got, want)
	}
}

func TestLocksOnStandaloneNode(t *testing.T) {
	checkLocks(t, harness.StartRondo(t, configured(t, locksPage)))
}

func TestLocksOnCluster(t *testing.T) {
	ring := harness.StartRing(t, 3, configured(t, locksPage))
	checkLocks(t, ring.Nodes[0])

	// The replies would be the same at QUORUM.
	const commands = "rondo_operation_latency_seconds_count"
	if all, linear := sum(t, ring, commands, ""), sum(t, ring, commands, "LINEAR"); linear == 0 || linear != all {
		t.Errorf("%v of %v commands ran at LINEAR", linear, all)
	}
}

// sum adds up a metric of all nodes, as far as its labels contain a text.
func sum(t *testing.T, ring *harness.Ring, name, label string) (total float64) {
	t.Helper()
	for _, n := range ring.Nodes {
		value, err := n.Metric(name, label)
		if err != nil {
			t.Fatal(err)
		}
		total += value
	}
	return total
}
