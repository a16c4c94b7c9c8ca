package txn

import (
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/locks"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
)

// Transactions that wait for a common key run as one, so a hot key takes one gather and one Accept for all of them. The batch is a request
// of its own, whose members get its outcome.

// batch lets later transactions join op, whose ticket is the first of waiting. Then op runs the batch.
func (tx *Transactions) batch(now timing.Time, op *inflight.Op, waiting []*locks.Ticket) {
	join := tx.Opts.Batch
	if op.Req.HomeOp() != nil {
		join = batchOfHome
	}
	selected := locks.SelectBatch(len(waiting), func(i int) locks.Candidate { return tx.candidate(now, waiting[i]) })
	if selected == nil {
		return
	}
	joined, ops := make([]*inflight.Op, len(selected)), make([]request.Op, len(selected))
	for i, at := range selected {
		joined[i] = tx.ops.Find(waiting[at].Op)
		ops[i] = joined[i].Req.Op
	}
	all, n := join(ops)
	if n < 2 {
		return
	}
	// Large work does not move the deadline, since a batch is small. Only a wait does.
	class := classOf(op.Req, tx.Env)
	r := request.CallOf(&request.Request{
		Op: all, Slot: op.Slot, ReadLevel: class.Read, WriteLevel: class.Write, Deadline: earliestDeadline(joined[:n]), FixedDeadline: true,
	})
	r.Taken, r.ReadLocks, r.Age, r.Members = op.Req.Taken, true, op.Req.Age, make([]*request.Call, n)
	r.Allowance = op.Req.Allowance
	r.NeedMemory()
	r.Exec.In.Lifetime = tx.Opts.Lifetime
	for i, member := range joined[:n] {
		r.Members[i], r.Write = member.Req, r.Write || member.Write
		r.BusyWait = max(r.BusyWait, member.Req.BusyWait) // the batch must not outlast a member
		if member != op {
			tx.ops.Detach(member)
		}
	}
	tx.Stats.Batched += uint64(n)
	op.Req, op.Reads, op.Write = r, r.Reads(), r.Write
}

func earliestDeadline(ops []*inflight.Op) timing.Time {
	at := ops[0].Deadline()
	for _, op := range ops[1:] {
		at = min(at, op.Deadline())
	}
	return at
}

// candidate describes a ticket for locks.SelectBatch. A transaction can join a batch only if no older transaction needs its keys.
func (tx *Transactions) candidate(now timing.Time, t *locks.Ticket) locks.Candidate {
	if t.Granted || !tx.queue.Free(t.Keys) {
		return locks.Candidate{}
	}
	op := tx.ops.Find(t.Op)
	if op == nil || op.Phase != inflight.Queued || !batchable(op) || !tx.tries.permits(op.Req) || tx.hurried(now, op) || op.Write && tx.voter.Paused() {
		return locks.Candidate{}
	}
	return locks.Candidate{Keys: t.Keys, Class: classOf(op.Req, tx.Env), Bytes: op.Req.Bytes}
}

// classOf returns the settings that a request needs of its batch. A read joins the writes at its own level.
func classOf(r *request.Call, en *local.Env) locks.Class {
	c := locks.Class{Slot: r.Slot, Read: r.ReadLevel, Write: r.WriteLevel}
	if !r.Write {
		c.Write = r.ReadLevel
	}
	if o := r.HomeOp(); o != nil {
		c.ReadOnly = o.ReadOnly
	}
	if c.Write.Level == quorum.LocalQuorum {
		c.DC = en.LocalDC(r)
	}
	return c
}

// batchable reports whether an operation is of a kind that may run in a batch.
func batchable(op *inflight.Op) bool {
	r := op.Req
	return r.Members == nil && !r.Aside && !r.Unbatched && r.Pages == nil && r.SpanStep() == nil && (op.Write || smallRead(&op.Reads))
}

// hurried reports whether a transaction has so little time left that it would cut the time of other members short.
func (tx *Transactions) hurried(now timing.Time, op *inflight.Op) bool {
	return op.Deadline() <= now+timing.VoteAgainAfter || tx.nearLimit(op.Req)
}

// nearLimit reports whether a forwarded write would probably get its stamp after its limit.
func (tx *Transactions) nearLimit(r *request.Call) bool {
	return r.From.Limit != 0 && r.PastLimit(object.Stamp{HLC: tx.Host.Now().Add(int64(timing.VoteAgainAfter / timing.Millisecond)).EndOfMilli()})
}

// readJoinsWrites reports whether a read is to wait for its keys, since it can then run in their next batch without any message.
func (tx *Transactions) readJoinsWrites(op *inflight.Op) bool {
	return batchable(op) && tx.queue.Contested(tx.Opts.Secret, op.Reads.Keys)
}

// maxReadRows limits the rows of a read in a batch. A larger read would delay the writes.
const maxReadRows = 128

// smallRead reports whether a read is known to load few rows.
func smallRead(reads *object.ReadSet) bool {
	rows := len(reads.Keys) + len(reads.Elements)
	for _, e := range reads.Elements {
		switch {
		case e.Long, e.Whole(), e.Sample != nil, e.Run != nil && e.Run.Most == 0 && !e.Run.Tally:
			return false
		case e.Run != nil:
			rows += min(e.Run.Most, maxReadRows)
		}
	}
	return !reads.Open && rows <= maxReadRows
}

// shrink lets the members begin again that the last evaluation of a batch has left out. It reports whether that has ended op.
func (tx *Transactions) shrink(now timing.Time, op *inflight.Op) (ended bool) {
	r := op.Req
	o := r.Op.Outcome()
	switch {
	case !o.Batch || o.Members == len(r.Members):
	case o.Members == 0:
		tx.dispatcher.BeginAgain(now, op)
		return true
	default:
		tx.ops.Dissolve(r.Members[o.Members:])
		r.Members = r.Members[:o.Members]
	}
	return false
}
