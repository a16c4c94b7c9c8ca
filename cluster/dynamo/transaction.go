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
	rival  wire.Home          // for the reply to a lock
	notes  []wire.KeyNote     // by key
	awaits *register.Proposal // whose rows a majority must have before the answer; nil: none
}

// transactions runs the transactions of which this node is the coordinator. A partition has none until its first transaction.
type transactions struct {
	*env
	co     runsOperations
	ops    *opTable
	claim  primaryClaim
	voter  *voter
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
		co.ops.txns = newTransactions(&co.ops.opTable, co, co.claim, co.voter, co.hints)
		co.ops.locks = co.ops.txns
	}
	return co.ops.txns
}

// runsOperations gathers, evaluates and replicates the rows of a transaction like those of any other operation.
type runsOperations interface {
	// explore runs an open operation on this node's own rows, to learn what it reads.
	explore(*call, *object.ReadSet)
	// beginGather reads the replicas, and then evaluates the operation. The error says that nothing was stored.
	beginGather(Time, *operation, quorum.Choice) error
	// keepGathered stores the rows that an operation has gathered.
	keepGathered(*operation)
	// spread sends the rows of a committed entry to the other owners. stored says whether this node has stored them.
	spread(now Time, op *operation, level quorum.Choice, stored bool)
	// receiveWriteReply counts an owner's ack of such rows.
	receiveWriteReply(Time, object.NodeID, *wire.WriteReply)
	// drop fails an operation that has stored nothing, and beginAgain starts it once more.
	drop(Time, *operation, error)
	beginAgain(Time, *operation)
}

// primaryClaim is this node's right to run the writes of the partition.
type primaryClaim interface {
	// bypasses grows when another owner may have run writes without this node's permission, and lossCount when this node loses a permission.
	bypasses() uint64
	lossCount() uint64
	// defers reports whether other owners wait for this node's writes to end.
	defers() bool
}

// newTransactions returns the role without a ballot.
func newTransactions(ops *opTable, co runsOperations, c primaryClaim, v *voter, hints *hintStore) *transactions {
	en := ops.env
	tx := &transactions{env: en, co: co, ops: ops, claim: c, voter: v, offers: offers{co: co, ops: ops}}
	tx.homes.tx = tx
	tx.lender = lender{tx: tx, holds: holds{env: en, queue: &tx.queue}}
	tx.tries = tries{env: en, leader: &tx.leader}
	tx.leader = leader{env: en, follower: tx, voter: v, hints: hints}
	return tx
}

// holdsKeys reports whether a transaction over several slots has locked keys here. tx may be nil.
func (tx *transactions) holdsKeys() bool { return tx != nil && len(tx.lender.all) > 0 }

// holdsEndedUpTo implements locker.
func (tx *transactions) holdsEndedUpTo(id uint64) bool { return tx.lender.endedUpTo(id) }

// waiting reports whether the lock queue has tickets. tx may be nil.
func (tx *transactions) waiting() bool { return tx != nil && len(tx.queue.tickets) > 0 }

// contested reports whether a transaction has or waits for one of the keys. tx may be nil.
func (tx *transactions) contested(keys []object.KeyRef) bool {
	return tx != nil && tx.queue.contested(tx.opts.Secret, keys)
}

// mayLead reports whether this node could win a ballot.
func (tx *transactions) mayLead() bool { return tx.leader.mayWin() }

// endBallot gives up this node's ballot, if it has one. If err is not nil, the store has refused a batch.
func (tx *transactions) endBallot(now Time, err error) { tx.leader.end(now, err) }

// proposals returns the entries of this node's ballot. tx may be nil.
func (tx *transactions) proposals() []*register.Proposal {
	if tx == nil || tx.leader.proposer == nil {
		return nil
	}
	return tx.leader.proposer.Proposals()
}

// recoveredEntries returns how many entries of earlier ballots this node has committed. tx may be nil.
func (tx *transactions) recoveredEntries() uint64 {
	if tx == nil {
		return 0
	}
	return tx.recovered
}

// dropSoon lets the next tick drop the entries that only wait for that. tx may be nil.
func (tx *transactions) dropSoon(now Time) {
	if tx != nil && tx.leader.dropAt != 0 {
		tx.leader.dropAt = now
	}
}

// receive takes an owner's vote or its receipts.
func (tx *transactions) receive(now Time, from object.NodeID, m wire.Message) {
	switch m := m.(type) {
	case *wire.Promise:
		tx.leader.receivePromise(now, from, m)
		tx.giveWay(now, from, m.Promised, m.Version.Ballot)
	case *wire.Accepted:
		tx.offers.receive(now, from, m)
		tx.leader.receiveAccepted(now, from, m)
		tx.giveWay(now, from, m.Promised)
	case *wire.Recalled:
		tx.tries.receive(from, m)
	}
}

// checkBallot ends this node's ballot if its own voter has promised a higher one.
func (tx *transactions) checkBallot(now Time) { tx.leader.outranked(now, tx.voter.promised()) }

// endHome follows the driver's work on a batch of HomeOps: see HomeBatch.End.
func (tx *transactions) endHome(now Time, batch uint64, replies [][]byte) {
	tx.homes.end(now, batch, replies)
}

// detourVia returns the owner through which transactions go to the leader; 0 for none. tx may be nil.
func (tx *transactions) detourVia() object.NodeID {
	if tx == nil {
		return 0
	}
	return tx.detour.via
}

// takesDetour reports whether there is a detour, and ends a detour that is not needed or not possible any more. tx may be nil.
func (tx *transactions) takesDetour() bool { return tx != nil && tx.detour.inUse(tx.env) }

// keepGathered implements runsOperations.
func (co *coordinator) keepGathered(op *operation) {
	keys := op.req.exec.View.Keys
	co.storeView(op, keys, make([]bool, len(keys)))
	co.ops.storing = nil // if the store refuses them, they are gathered again
}

// spread implements runsOperations.
func (co *coordinator) spread(now Time, op *operation, level quorum.Choice, stored bool) {
	co.joinFallbacks(op)
	if err := co.ops.require(op, level, true); err != nil {
		panic("dynamo: a level that was possible under this ballot is not: " + err.Error())
	}
	if !stored {
		op.fail(op.self)
	}
	co.ops.list(op)
	co.sendRows(now, op, wire.ReasonClient, op.committed.entry.Rows, nil)
}

// linear reports whether a request is at the level LINEAR.
func (r *call) linear() bool {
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

// locksKeys reports whether a transaction needs its keys for itself.
func (r *call) locksKeys() bool { return r.Write || r.readLocks || r.spanStep() != nil }

// beginsWrite reports whether a request is a write, or the first step of a write over several slots.
func (r *call) beginsWrite() bool {
	s := r.spanStep()
	return r.Write || s != nil && s.Writes && s.Token == 0
}

// levels returns the levels at which a transaction gathers and stores: its own, but at least QUORUM. Its entry stays until a majority has the rows
// in any case.
func (tx *transactions) levels(r *call) (read, write quorum.Choice) {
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
		tx.ops.forEach(work{kind: workSwitch}, func(op *operation) bool { return op.phase == queued })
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
	ops := tx.ops
	tx.lender.ballotEnded()
	tx.homes.ballotEnded()
	tx.unstored = nil
	if len(p.Proposals()) > 0 {
		tx.disowned = tx.host.Now()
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

// tick does what the time has come for.
func (tx *transactions) tick(now Time) {
	tx.leader.tick(now)
	tx.offers.tick(now)
	tx.tries.tick(now)
	tx.homes.tick(now)
	tx.lender.prolong(now)
	tx.lender.tick(now, tx.leader.proposer)
	tx.kick()
}

// wake lets the next tick come when a transaction needs it.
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
