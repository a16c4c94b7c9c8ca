package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/register"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/route"
)

// A transaction is an operation that runs through the partition's register (docs/design/transactions.md). It gathers and is evaluated like
// any other operation, but its rows are stored only after a majority has accepted them as an entry:
//
//	queued ── ballot and keys ──> gathering ─┬─ it writes ──> proposing ── committed ──> answer; the rows are sent as a Write
//	                                         └─ it does not ──> answer, after a round if the replicas differed (confirming)
//
// A read takes no keys. It can show no part of a transaction, and it may come before one that is not committed yet, but see racesRenewal and
// mayBeAnswered.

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
	homes  homes
	offers offers
	tries  tries
	detour detour

	youngest object.HLC // the latest age that was given out

	summariesAt Time // no transaction gathers by summaries before

	stuck wire.Ballot // a ballot under which the rows of an entry have not reached a majority

	unstored []unstored // of this ballot

	recovered uint64 // see Partition.Recovered

	kicked  bool // a step is on the agenda
	recover bool // an owner holds old entries, so a ballot is wanted even without an operation
}

// transactions returns the role that runs transactions, and makes it on first use.
func (co *coordinator) transactions() *transactions {
	if co.ops.txns == nil {
		tx := &transactions{env: co.env, co: co, offers: offers{co: co}}
		tx.homes.tx = tx
		tx.lender = lender{tx: tx, holds: holds{env: co.env, queue: &tx.queue}}
		tx.tries = tries{env: co.env, leader: &tx.leader}
		tx.leader, co.ops.txns = leader{env: co.env, follower: tx, hints: co.hints}, tx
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
		tx.divert(now, op, route.Locked)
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
			if k := &r.exec.View.Keys[i]; (k.ExpiredBetween(e.Stamp.HLC, latest) || mayShowPart(k, e)) && index.find(e.Keys, ref) >= 0 {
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
		if c.Sloppy || c.Level == quorum.Linear || !c.Level.Majority(tx.place.most()) {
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
	if l.holds(tx.stuck) || tx.voter.lost != nil {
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
	if l.due() {
		l.propose(now)
		tx.kick()
		return
	}
	switch {
	case !l.leads():
	case tx.lender.adopts(now):
		tx.kick()
	default:
		tx.tries.begin()
		tx.pass(now)
	}
}

// needBallot takes a ballot if there is work for one. Without a majority it refuses the operations that wait.
func (tx *transactions) needBallot(now Time) {
	switch {
	case len(tx.queue.tickets) == 0 && !tx.recover:
	case tx.detour.inUse(tx.env):
		tx.recover = false
	case tx.leader.mayWin():
		tx.leader.prepare(now)
		tx.recover = tx.recover && tx.leader.proposer == nil
	default:
		tx.recover = false
		tx.co.ops.forEach(work{kind: workSwitch}, func(op *operation) bool { return op.phase == queued })
	}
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
	tx.homes.ballotEnded()
	tx.unstored = nil
	if len(p.Proposals()) > 0 {
		tx.co.disowned = tx.host.Now()
	}
	for _, e := range p.Proposals() {
		op := ops.find(e.Op)
		switch {
		case op == nil || op.phase != proposing:
		case e.State == register.Staged, p.Introduces(e) && err != nil && tx.out.undo.round != 0:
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
func (tx *transactions) reminded(by object.NodeID) {
	switch p, owner := tx.leader.proposer, slices.Index(tx.place.ids, by); {
	case p == nil:
		tx.recover = true
	case owner >= 0 && p.AwaitsDecision(owner):
		return // a round would change nothing
	default:
		p.Confirm()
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
	tx.offers.tick(now)
	tx.tries.tick(now)
	tx.homes.tick(now)
	tx.lender.prolong(now)
	tx.lender.tick(now, tx.leader.proposer)
	tx.kick()
}

func (tx *transactions) wake() {
	tx.leader.wake()
	tx.offers.wake()
	tx.tries.wake()
	tx.lender.wake()
	tx.homes.wake()
	if tx.leader.proposer == nil && (len(tx.queue.tickets) > 0 || tx.recover) {
		tx.agenda.wake(tx.leader.retryAt)
	}
}
