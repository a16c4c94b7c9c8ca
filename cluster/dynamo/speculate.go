package dynamo

import "math/bits"

// leastPatience keeps reads on fast links from asking others for a hiccup.
const leastPatience = Millisecond

// patience is how long a read waits for the replicas that it asked before it asks others.
func (co *coordinator) patience(slow Time) Time {
	if slow == 0 {
		return co.opts.Limits.Speculate
	}
	return min(max(slow, leastPatience), co.opts.Limits.Speculate)
}

// speculate asks the replicas that were left out because one is late, if the budget allows. If not it tries again, and when half
// of its time is gone it asks anyway: it would fail for lack of an answer that others can give.
func (co *coordinator) speculate(now Time, op *operation) {
	if op.gather.many != 0 && now < op.req.patientUntil { // late replicas may have caught up
		op.gather.rows = nil // they were not merged, so a transaction must not store its view
		co.readMore(now, op)
		return
	}
	if op.gather.many != 0 {
		co.despiteMany(now, op)
		return
	}
	last := op.gather.askedAt + (op.deadline-op.gather.askedAt)/2
	if now < last && !co.host.Speculate(bits.OnesCount64(uint64(co.unasked(op)))) {
		if !op.gather.overBudget {
			op.gather.overBudget = true
			co.stats.OverBudget++
		}
		op.gather.speculateAt = min(last, now+co.opts.Limits.Speculate)
		return
	}
	co.stats.Speculations++
	co.askRest(op)
}
