package txn

import (
	"github.com/rondokv/rondo/cluster/dynamo/internal/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/internal/local"
	"github.com/rondokv/rondo/cluster/dynamo/internal/request"
	"github.com/rondokv/rondo/cluster/dynamo/internal/timing"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// Ballots order transactions, but only the permission to write keeps a plain write out of a transaction. A leader that cannot wait for the
// permission therefore fences a majority first. A fenced owner treats all keys as locked:
//
//	b  lacks the permission of a, and fences b and c
//	b  gathers x, and proposes x+1
//	a  overwrites x in between. Neither b nor c acknowledges that, and no plain read shows it
//
// Invariant: while the leader fences, a transaction gathers only at fenced owners. See docs/design/replication.md#going-around-a-late-primary.

// EnqueueFenced is Enqueue for a node that lacks the permission to write. A read locks its keys too, or it could show such an overwrite
// before a transaction that has missed the overwrite.
func (tx *Transactions) EnqueueFenced(now timing.Time, r *request.Call, reads *object.ReadSet) {
	tx.fences, r.ReadLocks = true, !r.Write
	tx.Kick()
	tx.Enqueue(now, r, reads)
}

// Fences reports whether this node's transactions run behind a fence. tx may be nil.
func (tx *Transactions) Fences() bool { return tx != nil && tx.fences }

// updateFence ends the fence once this node has the permission, or neither awaits it nor needs it.
func (tx *Transactions) updateFence() {
	if tx.fences && (!tx.permission.Lacks() || !tx.permission.Asking() && len(tx.queue.Tickets) == 0) {
		tx.fences = false
		tx.permission.Interrupt() // plain reads may now show an overwrite that running transactions have missed
	}
	if p := tx.leader.proposer; p != nil {
		p.Fence(tx.fences)
	}
}

// awaitsFence reports whether no transaction may begin yet. REQUIRES: this node has a ballot.
func (tx *Transactions) awaitsFence() bool {
	return tx.fences && !local.Majority(tx.Place.Replicas, tx.leader.proposer.Fenced)
}

// gatherBehindFence leaves out the owners that could still acknowledge a plain write after their answer.
func (tx *Transactions) gatherBehindFence(op *inflight.Op) {
	if !tx.fences {
		return
	}
	for i := range op.Replicas {
		if !tx.leader.proposer.Fenced(i) {
			op.Tally.Fail(i)
		}
	}
}

// Fenced reports whether the latest version has come with a fence.
func (v *Voter) Fenced() bool { return v.acceptor != nil && v.acceptor.Fenced() }

// Withholds reports whether this node stores a plain write or write-back without acknowledging it. The leader's own writes pass its fence, because
// they can overtake the version that ends the fence.
func (v *Voter) Withholds(from object.NodeID, m *wire.Write) bool {
	return (m.Guarded || m.Permitted) && v.Fenced() && !v.acceptor.KnownTo(from, &m.Header)
}
