package txn

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/eval"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/locks"
	"github.com/rondokv/rondo/cluster/dynamo/register"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/route"
	"github.com/rondokv/rondo/datatype/object"
)

// A transaction waits in the lock queue for its turn. Each step of the transactions ends with a pass over that queue.

// Enqueue lets a request wait for the ballot and for its keys.
func (tx *Transactions) Enqueue(now timing.Time, r *request.Call, reads *object.ReadSet) {
	tx.detour.via = 0 // the request cannot take it
	op := tx.ops.Create(r)
	op.Reads, op.Phase = *reads, inflight.Queued
	_, level := tx.levels(r)
	err := tx.ops.RequireNow(op, level, true)
	if err == nil && !tx.leader.mayWin() { // LOCAL_QUORUM can be met without a majority, but a ballot cannot
		err = tx.ops.RequireNow(op, quorum.Choice{Level: quorum.Quorum}, true)
	}
	if err != nil {
		tx.dispatcher.Drop(now, op, err)
		return
	}
	if r.Age == (object.Stamp{}) {
		r.Allowance = op.Deadline() - now
	}
	s := r.SpanStep()
	if s != nil {
		r.Age = s.Age
	} else if r.Age == (object.Stamp{}) {
		tx.youngest = max(tx.youngest, tx.Host.Now())
		r.Age = object.Stamp{HLC: tx.youngest, Inc: object.Incarnation(op.ID)}
	}
	state := &transaction{tx: tx, ticket: locks.Ticket{Op: op.ID, Age: r.Age, Weak: r.Weak == request.WaitsFirst}}
	op.Role, op.Lock = state, state
	t := &state.ticket
	switch {
	case r.HomeOp() != nil:
		t.Keys = []locks.KeyID{homeKey(op.Slot)}
	case s != nil:
		t.Keys = tx.lender.lacking(tx.lender.find(s.ID, op.Slot), reads.Keys)
		t.Overwrites = s.Overwrites
		state.rival = tx.lender.rivalOf(s, t.Keys)
	case r.LocksKeys() || tx.readJoinsWrites(op):
		r.ReadLocks, t.Keys = !r.Write, locks.KeyIDs(tx.Opts.Secret, reads.Keys)
		if tx.queue.Wanted.HasAny(t.Keys) {
			tx.Stats.LockWaits++
		}
	}
	tx.queue.Add(t)
	tx.ops.List(op)
	// A pass follows whenever keys become free. So n writes of a hot key do not take n passes, unless a hold may have to give way.
	if !tx.leader.leads() || !tx.queue.WaitsLast(t) || tx.lender.mayWound(t) || tx.blocksPermission(op) || !tx.tries.permits(r) {
		tx.Kick()
		return
	}
	tx.block(now, op)
}

// block notes that an operation waits only for its keys.
func (tx *Transactions) block(now timing.Time, op *inflight.Op) {
	stateOf(op).ticket.Blocked = true
	tx.waits.watch(now, op)
}

// reserveKeys keeps the keys of a waiting ticket from younger tickets, and ends the holds that must give way to it.
func (tx *Transactions) reserveKeys(t *locks.Ticket) {
	if tx.queue.Take(t.Keys); tx.lender.wound(t) {
		tx.Kick()
	}
}

// stays reports whether a ticket stays in the queue for the next pass.
func (tx *Transactions) stays(t *locks.Ticket) bool {
	if tx.live(t) {
		return true
	}
	tx.waits.left(t)
	return false
}

// live reports whether a ticket's transaction is under way. Once its entry is staged, the entry keeps the keys, even after a timeout.
func (tx *Transactions) live(t *locks.Ticket) bool {
	if t.Held || t.Blocked || tx.holder(t) != nil {
		return true
	}
	p := tx.leader.proposer
	return p != nil && slices.ContainsFunc(p.Proposals(), func(e *register.Proposal) bool { return e.Op == t.Op && e.State != register.Applied })
}

// pass begins the transactions whose keys are free, and answers those whose round is confirmed.
func (tx *Transactions) pass(now timing.Time) {
	q := &tx.queue
	if len(q.Tickets) == 0 {
		return
	}
	for _, offered := range tx.ops.Offered {
		q.Take(locks.KeyIDs(tx.Opts.Secret, offered.Tentative.Keys))
	}
	tickets, usual := q.InPass(), !tx.voter.Paused() && !tx.permission.Defers()
	for i, t := range tickets {
		if tx.Out.Step.Batch || !tx.leader.leads() {
			tx.Kick()
			return
		}
		if t.Blocked = t.Blocked && usual && !q.Free(t.Keys); t.Blocked {
			tx.reserveKeys(t)
			continue
		}
		switch op := tx.ops.Find(t.Op); {
		case op == nil || op.Req == nil:
		case op.Phase == inflight.Confirming:
			tx.ops.Succeed(op, 0)
		case op.Phase != inflight.Queued, tx.isPaused(op) && !tx.blocksPermission(op), tx.mayBeAnswered(op):
		case tx.mustAwaitPermission(): // Step has dismissed it
		case op.Reads.Flush != nil: // it has waited only for the ballot and the fence, and must not lose its turn to another owner now
			tx.Agenda.First(local.Work{Kind: local.WorkPermission, Op: op.ID})
		case !tx.tries.permits(op.Req):
			tx.awaitSearch(now, op)
		case tx.blocksPermission(op):
			tx.Agenda.First(local.Work{Kind: local.WorkSwitch, Op: op.ID})
		case !q.Free(t.Keys):
			tx.reserveKeys(t)
			tx.block(now, op)
		case op.Req.SpanStep() != nil:
			tx.lender.run(now, op, op.Req.SpanStep())
		case t.Weak && q.OnlyWeakWait(t.Keys):
			tx.release(op)
		default:
			tx.grant(now, op, tickets[i:])
		}
	}
}

// isPaused reports whether an operation must wait for the end of a backup's pause.
func (tx *Transactions) isPaused(op *inflight.Op) bool {
	return tx.voter.Paused() && op.Req.BeginsWrite()
}

// blocksPermission reports whether an operation must leave the queue, because another owner waits for this node's writes to end. The operation
// may be waiting for a transaction over several slots or for a home's batch, whose next step cannot begin until that owner has the permission.
// A pause waits for such transactions too.
func (tx *Transactions) blocksPermission(op *inflight.Op) bool {
	switch {
	case !tx.permission.Defers():
		return false
	case tx.isPaused(op):
		return tx.Place.NeedsPermission(op.Req)
	}
	return !tx.queue.Free(stateOf(op).ticket.Keys)
}

// awaitSearch answers a try once the search for its receipt has ended without letting it run.
func (tx *Transactions) awaitSearch(now timing.Time, op *inflight.Op) {
	ended, err := tx.tries.resolve(now, op)
	switch next := tx.tries.nextSearcher(op); {
	case ended && next != 0:
		tx.dispatcher.Pass(now, op, next)
	case ended:
		tx.ops.Answer(op.Req, err, 0)
		tx.ops.Detach(op)
	case op.Req.Holder != 0:
		tx.Kick()
	}
}

// grant begins a transaction whose keys are free, together with the later ones that can join it. Its ticket is the first of waiting.
func (tx *Transactions) grant(now timing.Time, op *inflight.Op, waiting []*locks.Ticket) {
	t := &stateOf(op).ticket
	tx.batch(now, op, waiting)
	if op.Req.HomeOp() != nil {
		tx.homes.begin(now, op)
		return
	}
	r := op.Req
	summaries := tx.bySummaries(now, op)
	if op.Reads.Open && (!summaries || !op.Reads.Confined) {
		r.Exec.In.LoadsLast = summaries
		eval.Explore(r, tx.Env, &op.Reads)
		r.Exec.In.LoadsLast = false
		if tx.shrink(now, op) || tx.answerIfLeft(op) {
			return
		}
	}
	if r.LocksKeys() && len(op.Reads.Keys) != len(t.Keys) {
		t.Keys = locks.KeyIDs(tx.Opts.Secret, op.Reads.Keys)
		tx.queue.Want(t.Keys)
	}
	free := tx.queue.Free(t.Keys)
	if tx.queue.Take(t.Keys); !free {
		tx.waits.watch(now, op)
		return
	}
	t.Granted, op.Reads.Blind = true, false
	stateOf(op).ballot, op.Gather.Stalls = tx.leader.proposer.Ballot(), tx.permission.Stalls()
	if summaries {
		op.Gather.Summaries, op.Reads.Elements = true, request.WithCounts(nil, len(op.Reads.Keys))
	}
	if r.Op.Needs().Barrier {
		stateOf(op).round, op.Phase = tx.leader.proposer.Confirm(), inflight.Confirming
		op.Replicate.Stamp.HLC = tx.Host.Now()
		tx.Kick()
		return
	}
	if err := tx.gather(now, op); err != nil {
		tx.dispatcher.Drop(now, op, err)
	}
}

// again queues a transaction once more that has to read more. It keeps its age, and so its turn.
//
// It stores the rows that it has gathered. A script finds its keys in this node's own rows, so a primary that is behind would otherwise
// start from nothing with each try.
func (tx *Transactions) again(now timing.Time, op *inflight.Op) {
	r := op.Req
	keys := r.Exec.View.Keys
	if op.Gather.Rows != nil && !r.Exec.Mutation.Applied && !hasPages(keys) {
		tx.co.KeepGathered(op)
	}
	tx.ops.Resume(op)
	tx.ops.Detach(op)
	reads := r.Reads()
	tx.Enqueue(now, r, &reads)
}

// answerIfLeft answers a transaction that has left its slot when it was explored, and reports whether it has. Nothing need be gathered: the
// operation is right over several slots, whatever the replicas have.
func (tx *Transactions) answerIfLeft(op *inflight.Op) bool {
	if !op.Req.Op.Outcome().Left || op.Req.NeedsEntry() {
		return false
	}
	stateOf(op).ticket.Served = true
	tx.ops.Answer(op.Req, nil, 0)
	tx.ops.Linger(op)
	return true
}

// HoldsUp is called for a plain write whose key a transaction of this node has or wants. It reports whether the write has to wait.
func (tx *Transactions) HoldsUp(op *inflight.Op) bool {
	r := op.Req
	switch {
	case request.IsStrictMajority(r.WriteLevel, tx.Place.Least()):
		return true
	case tx.leader.mayWin():
		r.Weak = max(r.Weak, request.WaitsFirst)
		return true
	}
	if tx.leader.proposer != nil { // else the end of the ballot has done that
		tx.Disowned = tx.Host.Now()
	}
	return false
}

// release returns a weak write to its own path when it has its turn. As a transaction it would lock its key for the next weak write, so a
// hot key would never leave the register.
func (tx *Transactions) release(op *inflight.Op) {
	r := op.Req
	r.Reroute(route.Unlocked)
	r.Weak = request.WaitedBefore
	tx.ops.Detach(op)
	tx.ops.BeginLater(r)
}

// Divert begins a plain operation again as a transaction.
func (tx *Transactions) Divert(now timing.Time, op *inflight.Op, why route.Reason) {
	tx.Stats.Diverted++
	op.Req.Reroute(why)
	tx.dispatcher.BeginAgain(now, op)
}

// Idle reports whether no transaction has or wants a key. tx may be nil.
func (tx *Transactions) Idle() bool {
	return tx == nil || !tx.Waiting() && !tx.HoldsKeys() && tx.queue.Wanted.Len() == 0
}
