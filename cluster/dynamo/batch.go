package dynamo

import (
	"errors"

	"github.com/rondokv/rondo/cluster/internal/batch"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/engine/object"
)

// Transactions that wait for a common key run as one, so a hot key takes one gather and one Accept for all of them. The batch is a request
// of its own, whose members get its outcome.

// each yields the members of a batch, or the request itself.
func (r *call) each(yield func(*call) bool) {
	if r.members == nil {
		yield(r)
		return
	}
	for _, member := range r.members {
		if !yield(member) {
			return
		}
	}
}

// batch lets later transactions join op, whose ticket is the first of waiting. Then op runs the batch.
func (tx *transactions) batch(now Time, op *operation, waiting []*ticket) {
	join := tx.opts.Batch
	if op.req.homeOp() != nil {
		join = batchOfHome
	}
	if join == nil {
		return
	}
	selected := batch.Select(len(waiting), func(i int) batch.Candidate { return tx.candidate(now, waiting[i]) })
	if selected == nil {
		return
	}
	joined, ops := make([]*operation, len(selected)), make([]Op, len(selected))
	for i, at := range selected {
		joined[i] = tx.ops.find(waiting[at].op)
		ops[i] = joined[i].req.Op
	}
	all, n := join(ops)
	if n < 2 {
		return
	}
	// The deadline does not move, since the members' drivers would not learn of it.
	class := op.req.class(tx.env)
	r := callOf(&Request{
		Op: all, Slot: op.slot, ReadLevel: class.Read, WriteLevel: class.Write, Deadline: op.deadline, FixedDeadline: true,
	})
	r.taken, r.readLocks, r.age, r.members = op.req.taken, true, op.req.age, make([]*call, n)
	r.needMemory()
	r.exec.in.Lifetime = tx.opts.Lifetime
	for i, member := range joined[:n] {
		r.members[i], r.Deadline, r.Write = member.req, min(r.Deadline, member.deadline), r.Write || member.write
		if member != op {
			tx.ops.detach(member)
		}
	}
	tx.stats.Batched += uint64(n)
	op.req, op.reads, op.deadline, op.write = r, r.reads(), r.Deadline, r.Write
}

// candidate describes a ticket for batch.Select. A transaction can join a batch only if no older transaction needs its keys.
func (tx *transactions) candidate(now Time, t *ticket) batch.Candidate {
	if t.granted || !tx.queue.free(t.keys) {
		return batch.Candidate{}
	}
	op := tx.ops.find(t.op)
	if op == nil || op.phase != queued || !op.batchable() || !tx.tries.permits(op.req) || tx.hurried(now, op) || op.write && tx.voter.paused() {
		return batch.Candidate{}
	}
	return batch.Candidate{Keys: t.keys, Class: op.req.class(tx.env), Bytes: op.req.Bytes}
}

// class returns the settings that a request needs of its batch. A read joins the writes at its own level.
func (r *call) class(en *env) batch.Class {
	c := batch.Class{Slot: r.Slot, Read: r.ReadLevel, Write: r.WriteLevel}
	if !r.Write {
		c.Write = r.ReadLevel
	}
	if c.Write.Level == quorum.LocalQuorum {
		c.DC = en.localDC(r)
	}
	return c
}

// batchable reports whether an operation is of a kind that may run in a batch.
func (op *operation) batchable() bool {
	r := op.req
	return r.members == nil && !r.Aside && !r.unbatched && r.pages == nil && r.spanStep() == nil && (op.write || smallRead(&op.reads))
}

// hurried reports whether a transaction has so little time left that it would cut the time of other members short.
func (tx *transactions) hurried(now Time, op *operation) bool {
	limit := op.req.from.limit
	return op.deadline <= now+voteAgainAfter || limit != 0 && tx.host.Now().Millis()+int64(voteAgainAfter/Millisecond) > limit.Millis()
}

// readJoinsWrites reports whether a read is to wait for its keys, since it can then run in their next batch without any message.
func (tx *transactions) readJoinsWrites(op *operation) bool {
	return tx.opts.Batch != nil && op.batchable() && tx.queue.contested(tx.opts.Secret, op.reads.Keys)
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
func (tx *transactions) shrink(now Time, op *operation) (ended bool) {
	r := op.req
	o := OutcomeOf(r.Op)
	switch {
	case !o.Batch || o.Members == len(r.members):
	case o.Members == 0:
		tx.co.beginAgain(now, op)
		return true
	default:
		tx.ops.dissolve(r.members[o.Members:])
		r.members = r.members[:o.Members]
	}
	return false
}

// answerMembers gives the outcome of a batch to each member.
func (ot *opTable) answerMembers(r *call, err error, durable uint64) {
	_, ofOne := errors.AsType[*KeyLevelError](err) // only the member that has caused such an error is to get it
	if ofOne || errors.Is(err, object.ErrMemory) || errors.Is(err, ErrDiskFull) || errors.Is(err, object.ErrUnreachable) {
		for _, member := range r.members {
			member.unbatched = true
		}
		ot.dissolve(r.members)
		return
	}
	if errors.Is(err, errOtherTry) {
		ot.dissolve(r.members)
		return
	}
	if errors.Is(err, errPastLimit) {
		err = &TimeoutError{Progress: NotStarted}
	}
	timeout, _ := errors.AsType[*TimeoutError](err)
	for _, member := range r.members {
		if err != nil && !member.Write { // a read does not fail because the writes have
			member.unbatched, member.readLocks = true, false
			ot.beginLater(member)
			continue
		}
		if timeout != nil {
			own := *timeout
			own.Attempt.Origin, err = member.origin, &own
		}
		ot.answer(member, err, durable)
	}
}

// dissolve lets the members of a batch begin again one by one.
func (ot *opTable) dissolve(members []*call) {
	for _, member := range members {
		ot.beginLater(member)
	}
}

// beginLater lets a request begin again in a step of its own.
func (ot *opTable) beginLater(r *call) {
	op := ot.create(r)
	op.phase = claiming
	ot.list(op)
	ot.agenda.add(work{kind: workSwitch, op: op.id})
	ot.out.ready.More = true
}
