package dynamo

import "math/bits"

// A replica that was away can lack hundreds of thousands of elements of a long collection. While they are sent and merged, which takes seconds, both
// nodes do nothing else for the partition. Who asks how many elements there are needs none of them, if enough others agree:
//
//	a  asks b, and names what has changed lately
//	b  replies that more than that differs
//	a  asks c ── c agrees ── a answers
//	          └─ c does not agree either: a may be the one that was away. It lets b run the operation
//
// Mostly a replica is only late, and its writes are on their way. So for half of its time, the operation waits for c, and compares again.
// Only where that does not help, all elements are asked for, with all their tombstones.

// catchUpPause is how long late replicas get before the next comparison.
const catchUpPause = 25 * Millisecond

// differsInMany takes the reply of node i that it does not send what differs.
func (co *coordinator) differsInMany(now Time, op *operation, i int) {
	op.gather.answered |= 1 << i
	if op.phase != gathering {
		return // a round sees to it
	}
	op.gather.many |= 1 << i
	co.askRest(op)
	co.settleMany(now, op)
}

// settleMany goes on with an operation if too few replicas agree, because some differ in many elements.
func (co *coordinator) settleMany(now Time, op *operation) {
	if op.gather.many == 0 || op.phase != gathering {
		return
	}
	r := op.req
	if r.patientUntil == 0 {
		r.patientUntil = now + (op.deadline-now)/2
	}
	var failed nodeSet
	for i := range op.nodes {
		if op.tally.Failed(i) {
			failed |= 1 << i
		}
	}
	switch {
	case op.gather.asked&^op.gather.answered&^failed != 0: // the silent one may be dead
		op.gather.speculateAt = max(r.patientUntil, now+co.opts.Limits.Speculate)
	case failed != 0 || op.mayPassMany(co.env) || now+catchUpPause >= r.patientUntil: // the writes of a dead node do not arrive any more
		co.despiteMany(now, op)
		return
	default:
		op.gather.speculateAt = now + catchUpPause
	}
	co.agenda.wake(op.gather.speculateAt)
}

// mayPassMany reports whether the first node that differs in many elements may run the operation.
func (op *operation) mayPassMany(en *env) bool {
	r := op.req
	return NeedsOf(r.Op).Forward != nil && !r.atPrimary() && r.from.node == 0 && r.passes == 0 && op.firstOfMany() < en.place.lead
}

func (op *operation) firstOfMany() int { return bits.TrailingZeros64(uint64(op.gather.many)) }

// despiteMany lets a node run the operation that differs in many elements from this one, or asks for these.
func (co *coordinator) despiteMany(now Time, op *operation) {
	if r := op.req; op.mayPassMany(co.env) {
		r.passes++
		to := op.ids[op.firstOfMany()]
		co.ops.detach(op)
		co.forwarder.forward(now, r, to)
		return
	}
	many := op.gather.many
	op.gather.answered &^= many
	op.gather.many, op.gather.speculateAt = 0, 0
	m := *op.gather.read
	m.Few = false
	co.askAnew(op, &m, many)
}
