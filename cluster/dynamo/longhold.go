package dynamo

import "slices"

// A long script over several slots keeps its coordinator busy: see Options.BusyUntil. Meanwhile its holds do not yield, and the operations
// that wait for them do not time out. Only time is at stake, since any hold may end at any moment.

// recheckAfter is how often a waiting operation looks whether the coordinator of a hold is busy.
const recheckAfter = 100 * Millisecond

// prolong puts off the times at which the holds of busy coordinators yield and end. That has a limit, since a Release may have been lost.
func (hs *holds) prolong(now Time) {
	hs.recheckAt = 0 // the pass after this tick sets it again
	for _, h := range hs.all {
		if h.entry != nil || min(h.yieldAt, h.endAt) > now {
			continue
		}
		until := hs.busyUntil(h.id.Node)
		more := max(min(until-h.endAt, MaxBusyWait-h.prolonged), 0)
		h.yieldAt, h.endAt, h.prolonged = max(h.yieldAt, until), h.endAt+more, h.prolonged+more
	}
}

// awaitHolders gives an operation that waits for holds the time of their busy coordinators. It must do so before the deadline: the node that
// has forwarded the operation knows nothing of the holds, and waits by itself only for busy owners.
func (l *lender) awaitHolders(now Time, op *operation) {
	if l.opts.BusyUntil == nil || len(l.all) == 0 {
		return
	}
	var until Time
	for _, k := range op.txn.ticket.keys {
		if h := l.owners[k]; h != nil && !slices.Contains(l.place.ids, h.id.Node) {
			until, l.recheckAt = max(until, l.busyUntil(h.id.Node)), now+recheckAfter
			l.agenda.wake(l.recheckAt)
		}
	}
	if more := min(until-op.deadline, MaxBusyWait-op.busyWait); more >= recheckAfter {
		op.busyWait += more
		l.tx.ops.extend(op, more)
	}
}
