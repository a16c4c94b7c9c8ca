package inflight

import (
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/locks"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
)

// Join lets the first of some operations run as many of them as join accepts, as one batch. The other members end.
func (ot *Table) Join(joined []*Op, join func([]request.Op) (all request.Op, n int)) {
	op, ops := joined[0], make([]request.Op, len(joined))
	for i := range joined {
		ops[i] = joined[i].Req.Op
	}
	all, n := join(ops)
	if n < 2 {
		return
	}
	// Large work does not move the deadline, since a batch is small. Only a wait does.
	class := ClassOf(op.Req, ot.Env)
	r := request.CallOf(&request.Request{
		Op: all, Slot: op.Slot, ReadLevel: class.Read, WriteLevel: class.Write, Deadline: earliestDeadline(joined[:n]), FixedDeadline: true,
	})
	r.Taken, r.ReadLocks, r.Age, r.Members = op.Req.Taken, true, op.Req.Age, make([]*request.Call, n)
	r.Allowance = op.Req.Allowance
	r.NeedMemory()
	r.Exec.In.Lifetime = ot.Opts.Lifetime
	for i, member := range joined[:n] {
		r.Members[i], r.Write = member.Req, r.Write || member.Write
		r.BusyWait = max(r.BusyWait, member.Req.BusyWait) // the batch must not outlast a member
		if member != op {
			ot.Detach(member)
		}
	}
	ot.Stats.Batched += uint64(n)
	op.Req, op.Reads, op.Write = r, r.Reads(), r.Write
}

func earliestDeadline(ops []*Op) timing.Time {
	at := ops[0].Deadline()
	for _, op := range ops[1:] {
		at = min(at, op.Deadline())
	}
	return at
}

// ClassOf returns the settings that a request needs of its batch. A read joins the writes at its own level.
func ClassOf(r *request.Call, en *local.Env) locks.Class {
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

// Batchable reports whether an operation is of a kind that may run in a batch.
func Batchable(op *Op) bool {
	r := op.Req
	return r.Members == nil && !r.Aside && !r.Unbatched && r.Pages == nil && r.SpanStep() == nil && (op.Write || smallRead(&op.Reads))
}

// Hurried reports whether a transaction has so little time left that it would cut the time of other members short.
func (ot *Table) Hurried(now timing.Time, op *Op) bool {
	return op.Deadline() <= now+timing.VoteAgainAfter || ot.NearLimit(op.Req)
}

// NearLimit reports whether a forwarded write would probably get its stamp after its limit.
func (ot *Table) NearLimit(r *request.Call) bool {
	return r.From.Limit != 0 && r.PastLimit(object.Stamp{HLC: ot.Host.Now().Add(int64(timing.VoteAgainAfter / timing.Millisecond)).EndOfMilli()})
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
