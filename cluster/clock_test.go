package cluster

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// confirmTime stands for a member's first poll, so that a test needs no peers that answer it.
func confirmTime(n *Node) {
	n.clock.Steer(func(t hlc.Times) (hlc.Target, bool) {
		return hlc.Target{Time: max(t.Wall, t.Present), Confirmed: true}, true
	})
}

// crashed is what a killed node leaves behind: its rows, and what it has stored of its clock.
type crashed struct {
	store   *heldStore
	ceiling object.HLC
	clock   []byte
	inc     object.Incarnation
}

// start starts the node again.
func (c *crashed) start(t *testing.T, up func() hlc.Uptime) *bench {
	t.Helper()
	c.inc++
	n, err := newTestNode(Options{
		Store: c.store, ID: 1, Inc: c.inc, Secret: object.Secret{K0: 1, K1: 2}, SlotsPerPartition: benchSlots(),
		Ceiling: c.ceiling, RaiseCeiling: func(h object.HLC) error { c.ceiling = max(c.ceiling, h); return nil },
		Clock: c.clock, KeepClock: func(b []byte) error { c.clock = b; return nil }, Uptime: up,
	})
	if err != nil {
		t.Fatal(err)
	}
	return &bench{t: t, store: c.store, node: n}
}

// A kill and a restart make the life of a key neither shorter nor longer. Time passes only when the test sleeps, so it is enough
// to check which keys exist.
func TestExpiryAfterKill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		booted := time.Now().Add(-time.Hour)
		up := func() hlc.Uptime { return hlc.Uptime{Boot: 1, Since: time.Since(booted)} }
		c := &crashed{store: newHeldStore()}
		var last object.Stamp
		for life := range 5 {
			b := c.start(t, up)
			if _, ok := b.get(0, "before"); ok != (life > 0) {
				t.Errorf("life %d: there is what was written before it: %t", life, ok)
			}
			s := b.set(0, "after", "v", 400*time.Millisecond)
			if !last.Before(s) {
				t.Errorf("life %d: %v was issued after %v", life, s, last)
			}
			time.Sleep(500 * time.Millisecond)
			if _, ok := b.get(0, "after"); ok {
				t.Errorf("life %d: a key is there after its end", life)
			}
			last = b.set(0, "before", "v", 100*time.Millisecond)
			b.node.Close()
		}
	})
}

// A node accepts a peer's clock reading only after it has stored enough to be above that reading after a kill.
func TestPeerAboveTheMovingCeiling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &crashed{store: newHeldStore()}
		b := c.start(t, func() hlc.Uptime { return hlc.Uptime{Boot: 1} })
		defer b.node.Close()
		b.set(0, "k", "v", 0)
		peer := object.HLCOf(time.Now().Add(time.Second).UnixMilli())
		p := &b.node.partitions[0]
		if err := p.Observe(peer); !errors.Is(err, request.ErrClockCeiling) {
			t.Errorf("observed: %v", err)
		}
		if s := b.set(0, "k", "v", 0); s.HLC <= peer {
			t.Errorf("%v is not above the peer's %v", s, peer)
		}
		if err := p.Observe(peer); err != nil {
			t.Error(err)
		}
		if m := hlc.ParseMovingCeiling(c.clock); m.Present+m.Reach < peer.Millis() {
			t.Errorf("%+v was kept, the peer is at %d", m, peer.Millis())
		}
	})
}

// A new member takes its time from a message only if the message agrees with its wall clock. A delayed message does not.
func TestNewMemberBlamesNoPeerBeforeItHasTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := silentWithoutTime(t, newHeldStore(), 3, 0, raised)
		defer n.Close()
		sent := object.HLCOf(time.Now().Add(-10 * time.Second).UnixMilli())
		header := wire.Header{Epoch: uint64(n.Ring().Epoch()), HLC: sent, ID: 1, Asker: 9, Budget: 800}
		n.Receive(2, []wire.Message{&wire.Read{Header: header}})
		synctest.Wait()
		if n.Doubted(2) || n.Drifts()[2] != (Drift{}) {
			t.Errorf("the peer is blamed: %+v", n.Drifts()[2])
		}
	})
}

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
