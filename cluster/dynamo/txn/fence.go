package txn

import (
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Ballots order transactions, but only the permission to write keeps a plain write out of a transaction. A leader that cannot wait for a
// permission therefore fences a majority first:
//
//	b  lacks the permission of a, and fences b and c
//	b  gathers x, and proposes x+1
//	a  overwrites x in between. Neither b nor c acknowledges that
//
// Invariant: while the leader lacks a permission, a transaction gathers only at owners that are fenced and have given their permission. Any
// other owner may have offered a write that a follower has stored, and that it has not stored itself.
// See docs/design/replication.md#going-around-a-replica.

// EnqueueFenced is Enqueue for a node that lacks the permission to write.
func (tx *Transactions) EnqueueFenced(now timing.Time, r *request.Call, reads *object.ReadSet) {
	if !tx.fences {
		tx.fences = true
		tx.Kick()
	}
	tx.Enqueue(now, r, reads)
}

// AwaitBallot lets a flush wait for a new ballot, which ends the fences of other nodes.
func (tx *Transactions) AwaitBallot(now timing.Time, op *inflight.Op) {
	r := op.Req
	tx.leader.end(now, nil)
	tx.ops.Resume(op)
	tx.ops.Detach(op)
	reads := r.Reads()
	tx.Enqueue(now, r, &reads)
}

// Fences reports whether this node's transactions run behind a fence. tx may be nil.
func (tx *Transactions) Fences() bool { return tx != nil && tx.fences }

// FenceStands reports whether this node leads, and a majority has its fence. tx may be nil.
func (tx *Transactions) FenceStands() bool {
	return tx.Fences() && tx.leader.leads() && !tx.awaitsFence()
}

// updateFence ends the fence once this node has the permission, or has stopped leading.
func (tx *Transactions) updateFence(now timing.Time) {
	if !tx.permission.Lacks() || tx.leader.proposer == nil && len(tx.queue.Tickets) == 0 {
		tx.fences = false
	}
	if tx.fences && tx.IsPrimary() {
		tx.permission.AskAgain(now)
	}
	if p := tx.leader.proposer; p != nil {
		p.Fence(tx.fences)
	}
}

// mustAwaitPermission reports whether the queued transactions have lost the right to begin since they were queued.
func (tx *Transactions) mustAwaitPermission() bool {
	return tx.permission.Lacks() && !(tx.fences && tx.permission.MayGoAround())
}

// awaitsFence reports whether no transaction may begin yet. REQUIRES: this node has a ballot.
func (tx *Transactions) awaitsFence() bool {
	return tx.fences && !local.Majority(tx.Place.Replicas, tx.isBehindFence)
}

func (tx *Transactions) isBehindFence(owner int) bool {
	return tx.leader.proposer.Fenced(owner) && !tx.permission.LacksFrom(tx.Place.IDs[owner])
}

// gatherBehindFence leaves out the owners whose rows could lack a plain write that is acknowledged later.
func (tx *Transactions) gatherBehindFence(op *inflight.Op) {
	if !tx.fences {
		return
	}
	for i := range op.Replicas {
		if !tx.isBehindFence(i) {
			op.Tally.Fail(i)
		}
	}
}

// Follows reports whether no other node has led the register after a node. Only then does this owner take that node's tentative writes.
// A promise is not enough: an entry of the previous leader could still be adopted, and would then rest on a write that it has missed.
func (v *Voter) Follows(id object.NodeID) bool {
	if v.acceptor == nil {
		return !v.IsLost()
	}
	is := func(b wire.Ballot) bool { return b.Node == id || b == wire.Ballot{} }
	return !v.IsLost() && is(v.acceptor.Promised()) && is(v.acceptor.Version().Ballot)
}

// Interrupted reports whether another node may have led since a tentative write was offered, although its primary leads again.
func (v *Voter) Interrupted(h *wire.Header) bool {
	return v.acceptor != nil && h.HLC <= v.acceptor.MovedAt()
}

// OwnBallot returns this node's latest ballot, or the zero ballot if another node has had one since.
func (v *Voter) OwnBallot() wire.Ballot {
	if !v.Follows(v.en.Opts.ID) {
		return wire.Ballot{}
	}
	return v.promised()
}

// Fenced reports whether the latest version has come with a fence.
func (v *Voter) Fenced() bool { return v.acceptor != nil && v.acceptor.Fenced() }

// Withholds reports whether this node stores a plain write without acknowledging it. The leader's own writes pass its fence, because
// they can overtake the version that ends the fence.
func (v *Voter) Withholds(from object.NodeID, m *wire.Write) bool {
	return m.Reason == wire.ReasonClient && (m.Guarded || m.Permitted) && v.Fenced() && !v.acceptor.KnownTo(from, &m.Header)
}
