package dynamo

import (
	"math/bits"

	"github.com/rondokv/rondo/cluster/dynamo/internal/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/internal/local"
)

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
func (co *coordinator) differsInMany(now Time, op *inflight.Op, i int) {
	op.Gather.Answered |= 1 << i
	if op.Phase != inflight.Gathering {
		return // a round sees to it
	}
	op.Gather.Many |= 1 << i
	co.askRest(op)
	co.settleMany(now, op)
}

// settleMany goes on with an operation if too few replicas agree, because some differ in many elements.
func (co *coordinator) settleMany(now Time, op *inflight.Op) {
	if op.Gather.Many == 0 || op.Phase != inflight.Gathering {
		return
	}
	r := op.Req
	if r.PatientUntil == 0 {
		r.PatientUntil = now + (op.Deadline-now)/2
	}
	var failed inflight.NodeSet
	for i := range op.Nodes {
		if op.Tally.Failed(i) {
			failed |= 1 << i
		}
	}
	switch {
	case op.Gather.Asked&^op.Gather.Answered&^failed != 0: // the silent one may be dead
		op.Gather.SpeculateAt = max(r.PatientUntil, now+co.Opts.Limits.Speculate)
	case failed != 0 || mayPassMany(op, co.Env) || now+catchUpPause >= r.PatientUntil: // the writes of a dead node do not arrive any more
		co.despiteMany(now, op)
		return
	default:
		op.Gather.SpeculateAt = now + catchUpPause
	}
	co.Agenda.Wake(op.Gather.SpeculateAt)
}

// mayPassMany reports whether the first node that differs in many elements may run the operation.
func mayPassMany(op *inflight.Op, en *local.Env) bool {
	r := op.Req
	return NeedsOf(r.Op).Forward != nil && !r.AtPrimary() && r.From.Node == 0 && r.Passes == 0 && firstOfMany(op) < en.Place.Lead
}

func firstOfMany(op *inflight.Op) int { return bits.TrailingZeros64(uint64(op.Gather.Many)) }

// despiteMany lets a node run the operation that differs in many elements from this one, or asks for these.
func (co *coordinator) despiteMany(now Time, op *inflight.Op) {
	if r := op.Req; mayPassMany(op, co.Env) {
		r.Passes++
		to := op.IDs[firstOfMany(op)]
		co.ops.Detach(op)
		co.forwarder.forward(now, r, to)
		return
	}
	many := op.Gather.Many
	op.Gather.Answered &^= many
	op.Gather.Many, op.Gather.SpeculateAt = 0, 0
	m := *op.Gather.Read
	m.Few = false
	co.askAnew(op, &m, many)
}
