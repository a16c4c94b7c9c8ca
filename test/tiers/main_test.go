//go:build blackbox

package tiers

import (
	"os"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

// patience is the deadline against a hang.
const patience = 3 * time.Minute

// await waits until done returns true.
func await(t testing.TB, what string, done func() bool) {
	t.Helper()
	harness.Until(t, patience, what, done)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// figure returns the metric rondo_tier_<name> of a node.
func figure(t testing.TB, n *harness.Node, name string) int64 {
	t.Helper()
	value, err := n.Metric("rondo_tier_"+name, "")
	must(t, err)
	return int64(value)
}

// awaitRemote waits until a node has at least so many bytes in the tier. It waits for as long as the figure grows.
func awaitRemote(t testing.TB, n *harness.Node, bytes int64) {
	t.Helper()
	for most := int64(0); most < bytes; {
		await(t, "more tables are in the tier", func() bool {
			before := most
			most = max(most, figure(t, n, "remote_bytes"))
			return most > before
		})
	}
}
