//go:build blackbox

package upgrade

import (
	"os"
	"strings"
	"testing"

	"github.com/rondokv/rondo/internal/test/harness"
)

const switched = "all members run this release"

// checkSwitch checks that all nodes have switched to the new protocol, or that none has.
func checkSwitch(t *testing.T, ring *harness.Ring, want bool) {
	t.Helper()
	for i, n := range ring.Nodes {
		if want {
			awaitLog(t, n, switched)
			continue
		}
		log, err := os.ReadFile(n.Log)
		must(t, err)
		if strings.Contains(string(log), switched) {
			t.Errorf("node %d uses the new protocol beside an older member", i+1)
		}
	}
}

// An upgraded cluster stays upgraded: a member cannot go back, and an older node cannot join, even after a restart with a member down.
func TestNoWayBack(t *testing.T) {
	skipIfShort(t)
	old := lastRelease().binary(t)
	ring := harness.StartRing(t, 3, harness.Options{Binary: old})
	for _, n := range ring.Nodes {
		n.Stop()
		n.Upgrade()
	}
	checkSwitch(t, ring, true)
	first, last := ring.Nodes[0], ring.Nodes[2]
	last.Stop()
	last.SetBinary(old)
	if err := last.TryStart(); err == nil {
		t.Fatal("the older build has opened an upgraded data directory")
	}
	awaitLog(t, last, "has format 11")
	first.Stop()
	first.Start()
	ring.Join(t, "old", harness.Options{Binary: old})
	awaitLog(t, first, "upgrade that node too")
}
