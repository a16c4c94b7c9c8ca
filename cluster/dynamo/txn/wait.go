package txn

import (
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/locks"
	"github.com/rondokv/rondo/cluster/dynamo/request"
)

// waits keeps a transaction from timing out while it only waits for its turn. Its deadline moves as long as one of its keys is moving:
//
//   - a transaction with the key has succeeded since the last check;
//   - a hold has the key, and will yield or has a busy coordinator;
//   - the key is that of a home, whose batch is running and is not futile;
//   - an older transaction wants the key, and waits for another key that is moving.
//
// A failure moves no key. So the transactions behind a lost majority or an entry in doubt still time out together.
//
// The deadline moves long before it is reached, since the node that has forwarded the transaction must be notified in time.
type waits struct {
	tx      *Transactions
	moving  locks.KeySet
	checkAt timing.Time // 0: no transaction waits
}

// checks is how often a waiting transaction is checked within its request.Call.Allowance.
const checks = 8

// watch schedules a check for an operation that has to wait.
func (w *waits) watch(now timing.Time, op *inflight.Op) {
	if at := now + max(op.Req.Allowance/checks, timing.DeadlineGroup); w.checkAt == 0 || at < w.checkAt {
		w.checkAt = at
		w.tx.Agenda.Wake(at)
	}
}

// left is called for a ticket that leaves the queue.
func (w *waits) left(t *locks.Ticket) {
	if t.Served && w.checkAt != 0 {
		w.moving.Add(t.Keys)
	}
}

// check moves the deadlines of the transactions whose keys are moving, if that is due.
func (w *waits) check(now timing.Time) {
	if w.checkAt == 0 || now < w.checkAt {
		return
	}
	w.checkAt = 0
	for _, h := range w.tx.lender.all {
		if h.entry == nil && now < h.yieldAt || now < w.tx.PeerState(h.id.Node).BusyUntil {
			w.moving.Add(h.ticket.Keys)
		}
	}
	for _, t := range w.tx.queue.Tickets {
		op := w.tx.holder(t)
		if op == nil || len(t.Keys) == 0 || op.Phase != inflight.Queued && op.Phase != inflight.Coordinating {
			continue
		}
		w.watch(now, op)
		if op.Phase == inflight.Queued && !w.moving.HasAny(t.Keys) || op.Phase == inflight.Coordinating && futile(op) {
			continue
		}
		w.moving.Add(t.Keys)
		w.renew(now, op)
		if w.tx.nearLimit(op.Req) { // it would waste its turn. Its node sends it again, with a later limit
			w.tx.dispatcher.Drop(now, op, request.ErrPastLimit)
		}
	}
	w.moving.Release()
}

// renew makes sure that an operation has three quarters of its allowance left.
func (w *waits) renew(now timing.Time, op *inflight.Op) {
	if least := op.Req.Allowance * 3 / 4; op.Deadline()-now < least {
		w.tx.ops.Postpone(op, least)
	}
}

// wake schedules the next check. An empty queue needs none.
func (w *waits) wake() {
	if len(w.tx.queue.Tickets) == 0 {
		w.checkAt = 0
		w.moving.Release()
	}
	if w.checkAt != 0 {
		w.tx.Agenda.Wake(w.checkAt)
	}
}
