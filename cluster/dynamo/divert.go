package dynamo

import (
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/route"
)

// cluster returns what the path of an operation depends on in this partition.
func (en *env) cluster() route.Cluster {
	if en.alone {
		return route.Cluster{Standalone: true}
	}
	return route.Cluster{Replicas: en.place.least()}
}

// ensureRoute gives a route to a request that has arrived without one, or whose route a change of the ring has made void.
func (r *call) ensureRoute(c route.Cluster, reads *object.ReadSet) {
	if r.taken.Fits(c) {
		return
	}
	r.reroute(route.RingChanged)
	if r.taken.Path != route.Unchosen {
		return
	}
	op := route.Operation{
		Write: r.Write || reads.Frequency, Level: r.ReadLevel, Unrepeatable: r.Atomic, Flush: reads.Flush != 0,
		InTransaction: r.from.register || r.Repeat != nil || r.spanStep() != nil || r.homeOp() != nil,
	}
	if op.Write {
		op.Level = r.WriteLevel
	}
	r.taken = route.Choose(op, c)
}

// reroute changes the path of a request that has stored nothing. The caller begins the request again.
func (r *call) reroute(why route.Reason) { r.taken.Path = r.taken.Path.After(why) }

// inRegister reports whether a request runs as a transaction.
func (r *call) inRegister() bool { return r.taken.Path == route.Register }

// divertedHere reports whether a request that a peer has forwarded became a transaction on this node. It may then be forwarded once more.
func (r *call) divertedHere() bool { return r.inRegister() && !r.from.register }

// guardOf returns what replicas check before their rows count for an operation.
func guardOf(en *env, op *operation) wire.Guard {
	switch {
	case op.txn.ticket != nil:
		return wire.GuardBallot
	case op.choice.Sloppy || !op.meetsMajority(&en.place):
		return wire.GuardNone
	case op.reads.Flush != 0: // it shows no rows, and the clocks of a majority put its stamp above all committed entries
		return wire.GuardNone
	case op.req.Aside:
		return wire.GuardLeases
	}
	return wire.GuardEntries
}

// meetsMajority reports whether an operation must see every transaction that was acknowledged at QUORUM.
func (op *operation) meetsMajority(pl *placement) bool {
	if op.blind {
		return op.choice.Level.Majority(pl.least())
	}
	return op.choice.Level.ReadsMajority(pl.least(), pl.ring)
}

// meetsTransaction reports whether a plain operation has to run as a transaction, because of what this node knows of its keys.
//
// A write below QUORUM waits only for this node's own transactions: see weak.go.
func (co *coordinator) meetsTransaction(op *operation) bool {
	if !co.voter.exists() && co.ops.txns == nil || op.txn.ticket != nil || op.from == fromHints {
		return false
	}
	keys := op.reads.Keys
	own := op.write && (co.voter.lockedByOwn(keys) || co.ops.txns.contested(keys))
	if own && co.transactions().holdsUp(op) {
		return true
	}
	guard := guardOf(co.env, op)
	return guard != wire.GuardNone && (co.voter.locked(keys) || guard == wire.GuardLeases && co.voter.linear())
}

// divert begins a plain operation again as a transaction.
func (tx *transactions) divert(now Time, op *operation, why route.Reason) {
	tx.stats.Diverted++
	op.req.reroute(why)
	tx.co.beginAgain(now, op)
}
