//go:build blackbox

package manual

import (
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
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
	checkLocks(t, harness.StartRing(t, 3, harness.Options{}).Nodes[0])
}

func TestLocksUnderPrefixRules(t *testing.T) {
	ring := harness.StartRing(t, 3, configured(t, locksPage))
	checkLocks(t, ring.Nodes[0])

	// The replies would be the same at QUORUM.
	want := strings.Count(blocks(t, locksPage, "console"), " 2 'lock:")
	if linear := sum(t, ring, "rondo_operation_latency_seconds_count", "LINEAR"); want == 0 || linear != float64(want) {
		t.Errorf("%v commands ran at LINEAR, and %d have the prefix", linear, want)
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
