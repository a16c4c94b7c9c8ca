package epoch

import (
	"testing"

	"github.com/rondokv/rondo/cluster/ring"
)

// A command must not be confirmed because a running plan gives the same node another weight.
func TestPlansWithOtherWeightsDiffer(t *testing.T) {
	weigh := func(w uint32) []ring.Change { return []ring.Change{{Kind: ring.SetWeight, ID: 1, Weight: w}} }
	if sameChanges(weigh(2), weigh(3)) || !sameChanges(weigh(2), weigh(2)) {
		t.Error("plans are not compared by their weights")
	}
}
