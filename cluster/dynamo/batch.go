package dynamo

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/engine/object"
)

// Transactions that wait for the same keys run as one, so a hot key takes one gather and one Accept for all of them. The batch is a request
// of its own, whose members get its outcome.

const (
	maxBatch      = 128
	maxBatchBytes = 256 << 10
)

// each yields the members of a batch, or the request itself.
func (r *Request) each(yield func(*Request) bool) {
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

// batch lets later transactions on the same keys join op. Then op runs the batch.
func (tx *transactions) batch(now Time, op *operation, later []*ticket) {
	first := op.req
	if tx.opts.Batch == nil || first.members != nil || len(later) == 0 || !tx.mayBatch(now, op) {
		return
	}
	joined, ops, bytes := []*operation{op}, []Op{first.Op}, first.Bytes
	for _, t := range later {
		other := tx.co.ops.find(t.op)
		if other == nil || other.phase != queued || t.granted || !slices.Equal(t.keys, op.txn.ticket.keys) || other.slot != op.slot {
			continue
		}
		r := other.req
		if r.members != nil || r.ReadLevel != first.ReadLevel || r.WriteLevel != first.WriteLevel || !tx.mayBatch(now, other) {
			continue
		}
		if bytes += r.Bytes; len(ops) == maxBatch || bytes > maxBatchBytes {
			break
		}
		joined, ops = append(joined, other), append(ops, r.Op)
	}
	if len(ops) < 2 {
		return
	}
	all, n := tx.opts.Batch(ops)
	if n < 2 {
		return
	}
	// The deadline does not move, since the members' drivers would not learn of it.
	r := &Request{
		Op: all, Slot: op.slot, Write: true, ReadLevel: first.ReadLevel, WriteLevel: first.WriteLevel, Deadline: op.deadline, FixedDeadline: true,
		register: decidedByPeer, age: first.age,
	}
	r.needMemory()
	for _, member := range joined[:n] {
		r.members, r.Deadline = append(r.members, member.req), min(r.Deadline, member.deadline)
		if member != op {
			tx.co.ops.detach(member)
		}
	}
	tx.stats.Batched += uint64(n)
	op.req, op.reads, op.deadline = r, r.reads(), r.Deadline
}

// mayBatch reports whether a transaction is small, and has enough time left that it does not cut the time of others short.
func (tx *transactions) mayBatch(now Time, op *operation) bool {
	r := op.req
	late := r.from.limit != 0 && tx.host.Now().Millis()+int64(voteAgainAfter/Millisecond) > r.from.limit.Millis()
	if life := tx.opts.Lifetime; life != nil && slices.ContainsFunc(op.reads.Keys, func(k object.KeyRef) bool { return life(k.Name) != 0 }) {
		return false // a cache's key gets its expiry after the evaluation, too late for the next member
	}
	return op.write && !r.Aside && !r.unbatched && r.pages == nil && r.Bytes < maxBatchBytes && op.deadline > now+voteAgainAfter && !late && tx.answersAtCommit(r)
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
		tx.co.ops.dissolve(&Request{members: r.members[o.Members:]})
		r.members = r.members[:o.Members]
	}
	return false
}

// answerMembers gives the outcome of a batch to each member.
func (ot *operations) answerMembers(r *Request, err error, batch uint64) {
	if _, ofOne := errors.AsType[*KeyLevelError](err); ofOne || errors.Is(err, object.ErrMemory) { // only the member that has caused it is to get it
		for _, member := range r.members {
			member.unbatched = true
		}
		ot.dissolve(r)
		return
	}
	if errors.Is(err, errPastLimit) {
		err = &TimeoutError{Progress: NotStarted}
	}
	timeout, _ := errors.AsType[*TimeoutError](err)
	for _, member := range r.members {
		if timeout != nil {
			own := *timeout
			own.Attempt.Origin, err = member.origin, &own
		}
		ot.answer(member, err, batch)
	}
}

// dissolve lets the members of a batch begin again one by one, each in a step of its own.
func (ot *operations) dissolve(r *Request) {
	for _, member := range r.members {
		op := ot.create(member)
		op.phase = claiming
		ot.list(op)
		ot.agenda.add(work{kind: workSwitch, op: op.id})
	}
	ot.out.ready.More = true
}
