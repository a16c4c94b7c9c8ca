package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/hlc"
	"github.com/rondokv/rondo/cluster/internal/view"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// A peer whose clock is ahead by more than the accepted drift is refused and named, even if its reading is also above the
// ceiling, which is the usual case. A peer that is ahead by less is not refused.
func TestPeerWhoseClockIsAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := silent(t, newHeldStore(), 3, 0, raised)
		defer n.Close()
		say := func(from object.NodeID, ahead time.Duration) {
			now := object.HLCOf(time.Now().Add(ahead).UnixMilli())
			n.Receive(from, []wire.Message{&wire.Read{Header: wire.Header{Epoch: uint64(n.Ring().Epoch()), HLC: now, ID: 1, Asker: 9, Budget: 800}}})
		}
		for _, c := range []struct {
			ahead   time.Duration
			refused bool
		}{{-time.Hour, false}, {0, false}, {3 * time.Second, false}, {hlc.DefaultMaxDrift + time.Second, true}, {time.Hour, true}} {
			before := n.Drifts()[2].Messages
			say(2, c.ahead)
			got := n.Drifts()[2]
			if refused := got.Messages > before; refused != c.refused || refused && got.Ahead != c.ahead {
				t.Errorf("%v ahead: %+v", c.ahead, got)
			}
			if n.view.Reachable(2) == c.refused {
				t.Errorf("%v ahead: used as if it were not", c.ahead)
			}
			if n.Doubted(2) != c.refused {
				t.Errorf("%v ahead: doubted: %v", c.ahead, !c.refused)
			}
			time.Sleep(view.AvoidFor + time.Millisecond)
			if !n.view.Reachable(2) {
				t.Errorf("%v ahead: mistrusted for good", c.ahead)
			}
			if n.Doubted(2) != c.refused {
				t.Errorf("%v ahead: not doubted for a while", c.ahead)
			}
			time.Sleep(view.DoubtFor - view.AvoidFor)
			if n.Doubted(2) {
				t.Errorf("%v ahead: doubted for good", c.ahead)
			}
		}
		if got := n.Drifts()[3]; got != (Drift{}) {
			t.Errorf("the other peer: %+v", got)
		}
	})
}

func TestDriftsAreLoggedOnce(t *testing.T) {
	var d drifts
	for i, want := range []bool{true, false, false} {
		if got := d.note(2, time.Second, 5); got != want {
			t.Errorf("message %d: logged: %v", i+1, got)
		}
	}
	if !d.note(3, time.Second, 5) || !d.note(2, time.Second, 5+sayAgain) {
		t.Error("not logged for another peer, or not again")
	}
}

// The link of a peer whose clock is refused stays up, so nothing else starts the delivery.
func TestHintsReachAPeerWhoseClockWasRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, 3, 3)
		n, ahead := c.nodes[0], object.HLCOf(time.Now().Add(time.Hour).UnixMilli())
		refuse := func() {
			n.Receive(3, []wire.Message{&wire.Read{Header: wire.Header{Epoch: uint64(n.Ring().Epoch()), HLC: ahead, ID: 1, Asker: 9}}})
		}
		refuse()
		c.must(0, "SET k v", quorum.Quorum, "OK")
		for range 20 { // the write's own timers end meanwhile
			time.Sleep(view.AvoidFor / 2)
			refuse()
		}
		kept := n.HintBytes()[3]
		time.Sleep(5 * view.AvoidFor)
		if left := n.HintBytes()[3]; kept == 0 || left != 0 {
			t.Errorf("%d of %d bytes of hints are left", left, kept)
		}
	})
}
