package outbox

import (
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

// replica is a node with one partition.
type replica struct {
	*testNode
	handover Handover
}

func newReplicas(t *testing.T) (a, b *replica) {
	a = &replica{testNode: newTestNode(t, nodeA)}
	b = &replica{testNode: newTestNode(t, nodeB)}
	a.peer = b.testNode
	b.peer = a.testNode
	return a, b
}

// write runs a write at r, and stores it at r and at some followers.
func (r *replica) write(ms int64, followers ...*replica) {
	r.handover.Follow(&r.box.Feed, object.HLCOf(ms))
	r.store(r.id, ms)
	for _, f := range followers {
		f.follow(r, ms)
	}
}

func (r *replica) follow(owner *replica, ms int64) {
	r.handover.Stored(owner.id, IDOf(recordAt(owner.id, ms)))
	r.store(owner.id, ms)
}

func TestOwnersDeliverInTurn(t *testing.T) {
	a, b := newReplicas(t)
	b.store(nodeB, 3) // of another partition
	a.write(1, b)
	a.write(2, b)
	b.write(4, a)
	b.write(5, a)
	a.write(6, b)
	b.write(7, a)
	b.wantDelivery(3)
	a.wantDelivery(1, 2)
	a.wantDelivery()
	b.wantDelivery(4, 5)
	a.wantDelivery(6)
	b.wantDelivery(7)
}

// The driver polls quickly only while the relay is at a barrier.
func TestRelayReportsItsBarrier(t *testing.T) {
	a, b := newReplicas(t)
	a.write(1, b)
	b.write(2, a)
	b.wantDelivery()
	held := b.relay.AtBarrier()
	a.wantDelivery(1)
	b.wantDelivery(2)
	if !held || a.relay.AtBarrier() || b.relay.AtBarrier() {
		t.Errorf("b was at a barrier: %v. Afterwards a: %v, b: %v", held, a.relay.AtBarrier(), b.relay.AtBarrier())
	}
}

// A new primary can commit an entry of the former primary before that node stores it.
func TestBarrierOutlastsAnOwnerThatLacksItsRecord(t *testing.T) {
	a, b := newReplicas(t)
	b.follow(a, 1)
	b.write(2, a)
	b.wantDelivery()
	b.wantDelivery()
	a.store(nodeA, 1)
	a.wantDelivery(1)
	b.wantDelivery(2)
}

func TestBarrierEnds(t *testing.T) {
	for name, end := range map[string]func(b *replica){
		"when the owner is down": func(b *replica) { b.peer = nil },
		"after the patience":     func(b *replica) { b.now = 2 + testPatience },
	} {
		t.Run(name, func(t *testing.T) {
			a, b := newReplicas(t)
			a.write(1, b)
			b.write(2, a)
			b.wantDelivery()
			end(b)
			b.wantDelivery(2)
		})
	}
}

func TestDeletedSpareIsNotAwaited(t *testing.T) {
	a, b := newReplicas(t)
	a.write(1, b)
	a.wantDelivery(1)
	b.wantDelivery()
	a.restart() // it forgets its deliveries
	b.write(2)
	b.wantDelivery(2)
}

func TestSilentOwnerIsAwaitedWithoutASpare(t *testing.T) {
	a, b := newReplicas(t)
	for _, ms := range []int64{2, 3} {
		b.box.Feed.FollowSilent(nodeA, object.HLCOf(ms))
		b.write(ms)
	}
	b.wantDelivery()
	a.write(1) // it completes the write after its first answer
	a.write(4)
	b.wantDelivery()
	a.wantDelivery(1, 4)
	b.wantDelivery(2, 3)
}
