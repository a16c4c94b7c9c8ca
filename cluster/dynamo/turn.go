package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/register"
	"github.com/rondokv/rondo/engine/object"
)

// A transaction waits in the lock queue for its turn. Each step of the transactions ends with a pass over that queue.

// enqueue lets a request wait for the ballot and for its keys.
func (tx *transactions) enqueue(now Time, r *call, reads *object.ReadSet) {
	tx.detour.via = 0 // the request cannot take it
	op := tx.ops.create(r)
	op.reads, op.phase = *reads, queued
	_, level := tx.levels(r)
	err := tx.ops.requireNow(op, level, true)
	if err == nil && !tx.leader.mayWin() { // LOCAL_QUORUM can be met without a majority, but a ballot cannot
		err = tx.ops.requireNow(op, quorum.Choice{Level: quorum.Quorum}, true)
	}
	if err != nil {
		tx.co.drop(now, op, err)
		return
	}
	s := r.spanStep()
	if s != nil {
		r.age = s.Age
	} else if r.age == (object.Stamp{}) {
		tx.youngest = max(tx.youngest, tx.host.Now())
		r.age = object.Stamp{HLC: tx.youngest, Inc: object.Incarnation(op.id)}
	}
	op.txn.ticket = &ticket{op: op.id, age: r.age, weak: r.weak == waitsFirst}
	switch {
	case r.homeOp() != nil:
		op.txn.ticket.keys, r.unbatched = []keyID{homeKey(op.slot)}, r.homeOp().ReadOnly
	case s != nil:
		op.txn.ticket.keys = tx.lender.lacking(tx.lender.find(s.ID, op.slot), reads.Keys)
		op.txn.rival = tx.lender.rivalOf(s, op.txn.ticket.keys)
	case r.locksKeys() || tx.readJoinsWrites(op):
		r.readLocks, op.txn.ticket.keys = !r.Write, keyIDs(tx.opts.Secret, reads.Keys)
		if tx.queue.wanted.HasAny(op.txn.ticket.keys) {
			tx.stats.LockWaits++
		}
	}
	tx.queue.add(op.txn.ticket)
	tx.ops.list(op)
	// A pass follows whenever keys become free. So n writes of a hot key do not take n passes, unless a hold may have to give way.
	if !tx.leader.leads() || len(tx.lender.all) > 0 || !tx.queue.waitsLast(op.txn.ticket) {
		tx.kick()
	}
}

// live reports whether a ticket's transaction is under way. Once its entry is staged, the entry keeps the keys, even after a timeout.
func (tx *transactions) live(t *ticket) bool {
	if t.held {
		return true
	}
	if op := tx.ops.find(t.op); op != nil && op.req != nil && op.txn.ticket == t {
		return true
	}
	p := tx.leader.proposer
	return p != nil && slices.ContainsFunc(p.Proposals(), func(e *register.Proposal) bool { return e.Op == t.op && e.State != register.Applied })
}

// pass begins the transactions whose keys are free, and answers those whose round is confirmed.
func (tx *transactions) pass(now Time) {
	q := &tx.queue
	if len(q.tickets) == 0 {
		return
	}
	for _, blind := range tx.ops.blind { // it may still be stamped again, above a transaction that has seen it
		q.take(keyIDs(tx.opts.Secret, blind.reads.Keys))
	}
	tickets := q.inPass()
	for i, t := range tickets {
		if tx.out.step.batch || !tx.leader.leads() {
			tx.kick()
			return
		}
		switch op := tx.ops.find(t.op); {
		case op == nil || op.req == nil:
		case op.phase == confirming:
			tx.ops.succeed(op, 0)
		case op.phase != queued, tx.voter.paused() && op.req.beginsWrite(), tx.mayBeAnswered(op):
		case !tx.tries.permits(op.req):
			tx.awaitSearch(now, op)
		case tx.blocksPermission(t):
			tx.agenda.first(work{kind: workSwitch, op: op.id})
		case !q.free(t.keys):
			if q.take(t.keys); tx.lender.wound(t) {
				tx.kick()
			}
			tx.lender.awaitHolders(now, op)
		case op.req.spanStep() != nil:
			tx.lender.run(now, op, op.req.spanStep())
		case t.weak && q.onlyWeakWait(t.keys):
			tx.release(op)
		default:
			tx.grant(now, op, tickets[i:])
		}
	}
}

// blocksPermission reports whether a ticket must leave the queue, because another owner waits for this node's writes to end. The ticket
// may be waiting for a transaction over several slots, whose next step cannot begin until that owner has the permission.
func (tx *transactions) blocksPermission(t *ticket) bool {
	return len(tx.lender.all) > 0 && tx.claim.defers() && !tx.queue.free(t.keys)
}

// awaitSearch answers a try once the search for its receipt has ended without letting it run.
func (tx *transactions) awaitSearch(now Time, op *operation) {
	ended, err := tx.tries.resolve(now, op.req)
	if ended {
		tx.ops.answer(op.req, err, 0)
		tx.ops.detach(op)
	}
}

// grant begins a transaction whose keys are free, together with the later ones that can join it. Its ticket is the first of waiting.
func (tx *transactions) grant(now Time, op *operation, waiting []*ticket) {
	t := op.txn.ticket
	tx.batch(now, op, waiting)
	if op.req.homeOp() != nil {
		tx.homes.begin(now, op)
		return
	}
	r := op.req
	summaries := tx.bySummaries(now, op)
	if op.reads.Open && (!summaries || !op.reads.Confined) {
		r.exec.in.LoadsLast = summaries
		tx.co.explore(r, &op.reads)
		r.exec.in.LoadsLast = false
		if tx.shrink(now, op) || tx.answerIfLeft(op) {
			return
		}
	}
	if r.locksKeys() && len(op.reads.Keys) != len(t.keys) {
		t.keys = keyIDs(tx.opts.Secret, op.reads.Keys)
		tx.queue.want(t.keys)
	}
	free := tx.queue.free(t.keys)
	if tx.queue.take(t.keys); !free {
		return
	}
	t.granted, op.reads.Blind = true, false
	op.txn.ballot, op.gather.bypasses = tx.leader.proposer.Ballot(), tx.claim.bypasses()
	if summaries {
		op.gather.summaries, op.reads.Elements = true, withCounts(nil, len(op.reads.Keys))
	}
	if NeedsOf(r.Op).Barrier {
		op.txn.round, op.phase = tx.leader.proposer.Confirm(), confirming
		op.replicate.stamp.HLC = tx.host.Now()
		tx.kick()
		return
	}
	level, _ := tx.levels(r)
	if err := tx.co.beginGather(now, op, level); err != nil {
		tx.co.drop(now, op, err)
	}
}

// again queues a transaction once more that has to read more. It keeps its age, and so its turn.
//
// It stores the rows that it has gathered. A script finds its keys in this node's own rows, so a primary that is behind would otherwise
// start from nothing with each try.
func (tx *transactions) again(now Time, op *operation) {
	r := op.req
	keys := r.exec.View.Keys
	if op.gather.rows != nil && !r.exec.mutation.Applied && !slices.ContainsFunc(keys, func(k object.KeyState) bool { return object.Paged(&k) }) {
		tx.co.keepGathered(op)
	}
	tx.ops.resume(op)
	tx.ops.detach(op)
	reads := r.reads()
	tx.enqueue(now, r, &reads)
}
