package dynamo

import "github.com/rondokv/rondo/cluster/wire"

// needsRegister reports whether a request is a transaction by its own nature.
func needsRegister(en *env, r *Request) bool {
	return r.spanStep() != nil || r.homeOp() != nil || r.Repeat != nil || r.linear() || r.Atomic && en.place.exclusive(r)
}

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
	if co.voter.acceptor == nil && co.ops.txns == nil || op.txn.ticket != nil || op.from == fromHints {
		return false
	}
	keys := op.reads.Keys
	own := op.write && (co.voter.lockedByOwn(keys) || co.ops.txns != nil && co.ops.txns.queue.contested(co.opts.Secret, keys))
	if own && co.transactions().holdsUp(op) {
		return true
	}
	guard := guardOf(co.env, op)
	return guard != wire.GuardNone && (co.voter.locked(keys) || guard == wire.GuardLeases && co.voter.acceptor != nil && co.voter.acceptor.Linear())
}

// divert begins a plain operation again as a transaction.
func (tx *transactions) divert(now Time, op *operation) {
	tx.stats.Diverted++
	op.req.register = decidedHere
	tx.co.beginAgain(now, op)
}
