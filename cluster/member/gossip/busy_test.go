package gossip

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// Node 3 answers no probe, as if it had no time for them.
func TestBusyMemberIsNotDead(t *testing.T) {
	inBubble(t, func(t *testing.T, n *network) {
		nodes := cluster(t, n, 3)
		var busy atomic.Bool
		busy.Store(true)
		for _, x := range nodes {
			x.SpareBusy(func(object.NodeID) bool { return busy.Load() })
			for id := range object.NodeID(3) {
				x.ReportLink(id+1, true)
			}
		}
		deafen := func(on bool, lasts time.Duration) {
			n.cut("*", nodes[2].Address(), on)
			n.cut(nodes[2].Address(), "*", on)
			time.Sleep(lasts)
		}
		deafen(true, time.Minute)
		deafen(false, time.Minute)
		busy.Store(false) // memberlist must have found the node again by now
		time.Sleep(2 * idle)
		for _, x := range nodes {
			for m := range x.View().All() {
				if m.State != Alive || m.Ups != 1 {
					t.Fatalf("node %d was down:\n%s", m.ID, x.picture())
				}
			}
		}

		busy.Store(true)
		deafen(true, 10*time.Second)
		nodes[0].ReportLink(3, false)
		if m, _ := nodes[0].View().Get(3); m.State != Dead {
			t.Errorf("without a link:\n%s", nodes[0].picture())
		}
		busy.Store(false)
		nodes[1].await("dead once the load has ended", is(3, Dead))
	})
}
