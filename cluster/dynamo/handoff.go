package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// The coordinator's side of hints: a replica that misses a write gets it later from a fallback, or from this node.

// deposit sends the operation's rows to a fallback, which keeps them for a replica.
func (co *coordinator) deposit(now Time, op *operation, replica int, node object.NodeID) {
	m := *op.replicate.sent
	m.For = op.ids[replica]
	m.Acks = op.req != nil && op.tally.Counts(op.index(node))
	co.out.send(node, &m)
	due := now + co.opts.Limits.HintTimeout + WorkOf(&m).Time()
	op.replicate.deposits = append(op.replicate.deposits, deposit{replica: replica, node: node, due: due})
	co.agenda.wake(due)
}

// handOff sees to a hint for a replica that did not take the rows.
func (co *coordinator) handOff(now Time, op *operation, replica int) {
	it := co.place.ring.Fallbacks(co.place.number)
	id, ok := co.nextFallback(&it, op)
	if !ok {
		co.keepHints(op, replica)
		return
	}
	co.addFallback(op, id, replica)
	co.deposit(now, op, replica, id)
}

// hasDeposit reports whether a hint for a replica is on its way to a fallback.
func (op *operation) hasDeposit(replica int) bool {
	return slices.ContainsFunc(op.replicate.deposits, func(d deposit) bool { return d.replica == replica })
}

// dropDeposit stops waiting for such a hint.
func (op *operation) dropDeposit(replica int) {
	op.replicate.deposits = slices.DeleteFunc(op.replicate.deposits, func(d deposit) bool { return d.replica == replica })
}

// keepHints keeps the rows that an operation sent here for a replica, within the bounds: no ack counts them.
func (co *coordinator) keepHints(op *operation, replica int) {
	op.replicate.covered |= 1 << replica
	target := op.ids[replica]
	if !co.hints.accepts(target, op.replicate.sent) {
		co.hints.drop(target, op.replicate.sent)
		return
	}
	if err := co.hints.merge(target, op.replicate.sent); err != nil {
		co.out.event(localEvent{Kind: EventCorrupt, Peer: target, Err: err})
	}
}

// keepCounted keeps the rows of an operation that this node coordinates as a fallback for all replicas: its own ack counts
// them.
func (co *coordinator) keepCounted(op *operation, rows []wire.Row) {
	m := &wire.Write{Slot: op.slot, Stamp: op.replicate.stamp, Rows: rows}
	for _, id := range co.place.ids {
		if err := co.hints.merge(id, m); err != nil {
			co.out.event(localEvent{Kind: EventCorrupt, Peer: id, Err: err})
		}
	}
}

// hintsFull is the error of an operation whose hints would be all that there is of it, when no more are taken.
func (co *coordinator) hintsFull(op *operation) error {
	co.stats.HintsRefused++
	op.tally.Fail(op.self)
	c := op.tally.Reachable()
	c.Have = min(c.Have, c.Need-1)
	return &quorum.UnavailableError{Count: c}
}
