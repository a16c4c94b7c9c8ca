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
// Only where that does not help, all elements are asked for.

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

// settleMany goes on with an operation once all have replied, and too few agree because some differ in many elements.
func (co *coordinator) settleMany(now Time, op *operation) {
	if op.gather.many == 0 || op.phase != gathering {
		return
	}
	for i := range op.nodes {
		if op.gather.asked.has(i) && !op.gather.answered.has(i) && !op.tally.Failed(i) {
			if op.gather.speculateAt == 0 {
				op.gather.speculateAt = now + co.opts.Limits.Speculate // it may be dead
				co.agenda.wake(op.gather.speculateAt)
			}
			return
		}
	}
	co.despiteMany(now, op)
}

// despiteMany lets a node run the operation that differs in many elements from this one, or asks for these.
func (co *coordinator) despiteMany(now Time, op *operation) {
	r := op.req
	first := bits.TrailingZeros64(uint64(op.gather.many))
	if NeedsOf(r.Op).Forward != nil && !r.atPrimary() && r.from.node == 0 && r.passes == 0 && first < co.place.lead {
		r.passes++
		to := op.ids[first]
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
