package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/register"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// A transaction is an operation that runs through the partition's register (docs/design/transactions.md). It gathers and is evaluated like
// any other operation, but its rows are stored only after a majority has accepted them as an entry:
//
//	queued ── ballot and keys ──> gathering ─┬─ it writes ──> proposing ── committed ──> answer; the rows are sent as a Write
//	                                         └─ it does not ──> answer, after a round if the replicas differed (confirming)
//
// A read takes no keys. It can show no part of a transaction, and it may come before one that is not committed yet, but see racesRenewal.

// viaRegister says whether a request runs as a transaction, and who has decided that.
type viaRegister uint8

const (
	plainly     viaRegister = iota
	decidedHere             // so it may be forwarded to the primary, even if a peer has forwarded it here
	decidedByPeer
)

// transaction is the state of an operation that runs through the register. It is zero for any other operation.
type transaction struct {
	ticket *ticket
	ballot wire.Ballot        // under which it was begun
	round  uint64             // that must be confirmed before the answer; 0: none
	notes  []keyNote          // by key
	awaits *register.Proposal // whose rows a majority must have before the answer; nil: none
}

// transactions runs the transactions of which this node is the coordinator. A partition has none until its first transaction.
type transactions struct {
	*env
	co     *coordinator
	leader leader
	queue  lockQueue
	lender lender

	youngest object.HLC // the latest age that was given out

	stuck wire.Ballot // a ballot under which the rows of an entry have not reached a majority

	recovered uint64 // see Partition.Recovered

	kicked  bool // a step is on the agenda
	recover bool // an owner holds old entries, so a ballot is wanted even without an operation
}

// transactions returns the role that runs transactions, and makes it on first use.
func (co *coordinator) transactions() *transactions {
	if co.ops.txns == nil {
		tx := &transactions{env: co.env, co: co}
		tx.lender = lender{tx: tx, holds: holds{env: co.env, queue: &tx.queue}}
		tx.leader, co.ops.txns = leader{env: co.env, follower: tx}, tx
	}
	return co.ops.txns
}

// linear reports whether a request is at the level LINEAR.
func (r *Request) linear() bool {
	if r.Write {
		return r.WriteLevel.Level == quorum.Linear
	}
	return r.ReadLevel.Level == quorum.Linear
}

// lockedOut handles a replica that has answered a Read with StatusLocked.
func (tx *transactions) lockedOut(now Time, op *operation) {
	switch {
	case op.phase != gathering:
	case op.txn.ticket == nil:
		tx.divert(now, op)
	case tx.leader.holds(op.txn.ballot):
		tx.leader.end(now, nil)
	}
}

// evaluated asks for a round if a transaction that has changed nothing needs one. Replicas that had the same rows as this node have confirmed
// the ballot with their replies. Other rows may be a part of a transaction of a higher ballot, and such a transaction may also have renewed a
// key that has expired since the replies.
func (tx *transactions) evaluated(op *operation) {
	g := &op.gather
	if keys := len(g.final); g.read != nil && (g.rows != nil || g.expiredSince || !slices.Equal(g.final, g.digests[op.self*keys:][:keys])) {
		op.txn.round = tx.leader.proposer.Confirm()
		tx.kick()
	}
}

// racesRenewal reports whether a read without keys could see a key expire that an entry has changed in time. The read cannot come before
// that entry then, so it has been queued again, for its keys:
//
//	99   EXPIRE finds the lease, which ends at 100, and is proposed
//	101  GET finds that the lease has ended
//	102  EXPIRE is committed, and the lease is back
//
// A read also waits for the keys of a transaction over several slots, which another slot may have committed.
func (tx *transactions) racesRenewal(now Time, op *operation) bool {
	r := op.req
	if r.locksKeys() {
		return false
	}
	if tx.lender.haveAny(op.reads.Keys) {
		r.readLocks = true
		tx.again(now, op)
		return true
	}
	for _, e := range tx.leader.proposer.Proposals() {
		if e.State == register.Applied {
			continue
		}
		latest := object.LastOf(tx.host.Now().Millis() + int64(op.budget(now))) // of the evaluation
		var index refIndex
		for i, ref := range op.reads.Keys {
			if r.exec.View.Keys[i].ExpiredBetween(e.Stamp.HLC, latest) && index.find(e.Keys, ref) >= 0 {
				r.readLocks = true
				tx.again(now, op)
				return true
			}
		}
	}
	return false
}

func (r *Request) locksKeys() bool { return r.Write || r.readLocks || r.spanStep() != nil }

// beginsWrite reports whether a request is a write, or the first step of a write over several slots.
func (r *Request) beginsWrite() bool {
	s := r.spanStep()
	return r.Write || s != nil && s.Writes && s.Token == 0
}

// levels returns the levels at which a transaction gathers and stores: its own, but at least QUORUM. Its entry stays until a majority has the rows
// in any case.
func (tx *transactions) levels(r *Request) (read, write quorum.Choice) {
	atLeastQuorum := func(c quorum.Choice) quorum.Choice {
		if c.Sloppy || c.Level == quorum.Linear || !c.Level.Majority(tx.place.most) {
			return quorum.Choice{Level: quorum.Quorum}
		}
		return c
	}
	if !r.Write && r.spanStep() == nil {
		return atLeastQuorum(r.ReadLevel), atLeastQuorum(quorum.Choice{})
	}
	if r.WriteLevel == (quorum.Choice{Level: quorum.LocalQuorum}) { // a majority of all need not be one of the client's datacenter
		return atLeastQuorum(r.ReadLevel), r.WriteLevel
	}
	return atLeastQuorum(r.ReadLevel), atLeastQuorum(r.WriteLevel)
}

// enqueue lets a request wait for the ballot and for its keys.
func (tx *transactions) enqueue(now Time, r *Request, reads *object.ReadSet) {
	co := tx.co
	op := co.ops.create(r)
	op.reads, op.phase = *reads, queued
	_, level := tx.levels(r)
	err := co.requireNow(op, level, true)
	if err == nil && !tx.leader.mayWin() { // LOCAL_QUORUM can be met without a majority, but a ballot cannot
		err = co.requireNow(op, quorum.Choice{Level: quorum.Quorum}, true)
	}
	if err != nil {
		co.ops.recycle(op)
		co.forwarder.refuseHere(now, r, err)
		return
	}
	s := r.spanStep()
	if s != nil {
		r.age = s.Age
	} else if r.age == (object.Stamp{}) {
		tx.youngest = max(tx.youngest, tx.host.Now())
		r.age = object.Stamp{HLC: tx.youngest, Inc: object.Incarnation(op.id)}
	}
	op.txn.ticket = &ticket{op: op.id, age: r.age}
	if s != nil {
		op.txn.ticket.keys = tx.lender.lacking(tx.lender.find(s.ID, op.slot), reads.Keys)
	} else if r.locksKeys() {
		op.txn.ticket.keys = keyIDs(tx.opts.Secret, reads.Keys)
		if tx.queue.contested(tx.opts.Secret, reads.Keys) {
			tx.stats.LockWaits++
		}
	}
	tx.queue.add(op.txn.ticket)
	co.ops.list(op)
	tx.kick()
}

// kick implements follower.
func (tx *transactions) kick() {
	if !tx.kicked {
		tx.kicked = true
		tx.agenda.add(work{kind: workTransactions})
	}
	tx.out.ready.More = true
}

// step does the next thing that there is to do. It makes at most one batch.
func (tx *transactions) step(now Time) {
	tx.kicked = false
	l := &tx.leader
	if l.holds(tx.stuck) {
		l.end(now, nil)
	}
	tx.queue.beginPass(tx.live)
	if l.proposer == nil {
		tx.needBallot(now)
		return
	}
	if i := slices.IndexFunc(l.proposer.Proposals(), func(e *register.Proposal) bool { return e.State == register.Committed && !e.Undecided() }); i >= 0 {
		tx.apply(now, l.proposer.Proposals()[i])
		tx.kick()
		return
	}
	if l.proposer.Due() {
		l.propose(now)
		tx.kick()
		return
	}
	switch {
	case !l.leads():
	case tx.lender.adopts(now):
		tx.kick()
	default:
		tx.pass(now)
	}
}

// live reports whether a ticket's transaction is under way. Once its entry is staged, the entry keeps the keys, even after a timeout.
func (tx *transactions) live(t *ticket) bool {
	if op := tx.co.ops.find(t.op); t.held || op != nil && op.req != nil && op.txn.ticket == t {
		return true
	}
	p := tx.leader.proposer
	return p != nil && slices.ContainsFunc(p.Proposals(), func(e *register.Proposal) bool { return e.Op == t.op && e.State != register.Applied })
}

// needBallot takes a ballot if there is work for one. Without a majority it refuses the operations that wait.
func (tx *transactions) needBallot(now Time) {
	switch {
	case len(tx.queue.tickets) == 0 && !tx.recover:
	case tx.leader.mayWin():
		tx.leader.prepare(now)
		tx.recover = tx.recover && tx.leader.proposer == nil
	default:
		tx.recover = false
		tx.co.ops.forEach(work{kind: workSwitch}, func(op *operation) bool { return op.phase == queued })
	}
}

// pass begins the transactions whose keys are free, and answers those whose round is confirmed.
func (tx *transactions) pass(now Time) {
	q := &tx.queue
	if len(q.tickets) == 0 {
		return
	}
	for _, blind := range tx.co.ops.blind { // it may still be stamped again, above a transaction that has seen it
		q.take(keyIDs(tx.opts.Secret, blind.reads.Keys))
	}
	tickets := slices.Clone(q.tickets)
	for i, t := range tickets {
		if tx.out.step.batch || !tx.leader.leads() {
			tx.kick()
			return
		}
		switch op := tx.co.ops.find(t.op); {
		case op == nil || op.req == nil:
		case op.phase == confirming:
			tx.co.ops.succeed(op, 0)
		case op.phase != queued, tx.voter.paused() && op.req.beginsWrite():
		case !q.free(t.keys):
			if q.take(t.keys); tx.lender.wound(t) {
				tx.kick()
			}
		case op.req.spanStep() != nil:
			tx.lender.run(now, op, op.req.spanStep())
		default:
			tx.grant(now, op, tickets[i+1:])
		}
	}
}

// grant begins a transaction whose keys are free, together with the later ones that can join it.
func (tx *transactions) grant(now Time, op *operation, later []*ticket) {
	co, t := tx.co, op.txn.ticket
	if op.write {
		tx.batch(now, op, later)
	}
	r := op.req
	if op.reads.Open {
		co.explore(r, &op.reads)
		if tx.shrink(now, op) || co.answerIfLeft(op) {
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
	op.txn.ballot, op.gather.bypasses = tx.leader.proposer.Ballot(), co.claim.bypasses()
	if NeedsOf(r.Op).Barrier {
		op.txn.round, op.phase = tx.leader.proposer.Confirm(), confirming
		op.replicate.stamp.HLC = tx.host.Now()
		tx.kick()
		return
	}
	level, _ := tx.levels(r)
	if err := co.beginGather(now, op, level); err != nil {
		co.drop(now, op, err)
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
		tx.co.storeView(op, keys, make([]bool, len(keys)))
		tx.out.undo.op = nil // if the store refuses them, they are gathered again
	}
	tx.co.ops.resume(op)
	tx.co.ops.detach(op)
	reads := r.reads()
	tx.enqueue(now, r, &reads)
}

// confirmed reports whether a transaction that has changed nothing may be answered. A Barrier also waits until a majority has the rows of
// all earlier entries.
func (tx *transactions) confirmed(op *operation) bool {
	p := tx.leader.proposer
	if !tx.leader.holds(op.txn.ballot) || !p.Confirmed(op.txn.round) || op.txn.awaits != nil && !op.txn.awaits.Spread {
		return false
	}
	barrier := NeedsOf(op.req.Op).Barrier
	return !barrier || !slices.ContainsFunc(p.Proposals(), func(e *register.Proposal) bool {
		return e.Stamp.HLC <= op.replicate.stamp.HLC && !e.Spread && !e.Undecided()
	})
}

// ballotEnded implements follower. A transaction begins again, unless owners may have its entry.
func (tx *transactions) ballotEnded(p *register.Proposer, err error) {
	ops := &tx.co.ops
	tx.lender.ballotEnded()
	if len(p.Proposals()) > 0 {
		tx.co.disowned = tx.host.Now()
	}
	for _, e := range p.Proposals() {
		op := ops.find(e.Op)
		switch {
		case op == nil || op.phase != proposing:
		case e.State == register.Staged, e.State == register.Proposed && err != nil && tx.out.undo.round != 0:
			op.phase = gathering // no message with the entry has left this node
			op.replicate.stamp = object.Stamp{}
		default:
			ops.timeout(op)
			ops.detach(op)
		}
	}
	for _, t := range tx.queue.tickets {
		switch op := ops.find(t.op); {
		case op == nil || op.req == nil || op.txn.ticket != t:
		case err != nil:
			ops.refuse(op.req, err)
			ops.detach(op)
		case op.phase != queued:
			op.phase = queued // it has changed nothing, so it only waits to begin again
			tx.agenda.add(work{kind: workSwitch, op: op.id})
		}
	}
	tx.kick()
}

// reminded handles an owner that has held entries for long.
func (tx *transactions) reminded() {
	if p := tx.leader.proposer; p != nil {
		p.Confirm()
	} else {
		tx.recover = true
	}
	tx.kick()
}

// peerDown gives up a round that cannot be won any more, and frees the keys that the node has locked.
func (tx *transactions) peerDown(now Time, node object.NodeID) {
	if len(tx.lender.all) > 0 {
		tx.lender.peerDown(now, node)
		tx.kick()
	}
	if tx.leader.peerDown(now); !tx.leader.mayWin() {
		tx.leader.end(now, nil)
		tx.kick()
	}
}

func (tx *transactions) tick(now Time) {
	tx.leader.tick(now)
	tx.lender.tick(now, tx.leader.proposer)
	tx.kick()
}

func (tx *transactions) wake() {
	tx.leader.wake()
	tx.lender.wake()
	if tx.leader.proposer == nil && (len(tx.queue.tickets) > 0 || tx.recover) {
		tx.agenda.wake(tx.leader.retryAt)
	}
}
