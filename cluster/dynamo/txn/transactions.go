package txn

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/coord"
	"github.com/rondokv/rondo/cluster/dynamo/hint"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/locks"
	"github.com/rondokv/rondo/cluster/dynamo/register"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/invariants"
)

// Transactions runs the transactions of which this node is the coordinator. A partition has none until its first transaction.
type Transactions struct {
	*local.Env
	co         *coord.Coordinator
	dispatcher Dispatcher
	ops        *inflight.Table
	permission Permission
	voter      *Voter
	leader     leader
	queue      locks.Queue
	waits      waits
	lender     lender
	homes      homes
	offers     offers
	tries      tries
	detour     detour

	youngest object.HLC // the latest age that was given out

	summariesAt timing.Time // no transaction gathers by summaries before

	stuck wire.Ballot // a ballot under which the rows of an entry have not reached a majority

	unstored []unstored // of this ballot

	recovered uint64 // see Partition.Recovered

	fences  bool // see fence.go
	kicked  bool // a step is on the agenda
	recover bool // an owner holds old entries, so a ballot is wanted even without an operation
}

// Dispatcher takes back the operations that have stored nothing: see coord.Dispatcher.
type Dispatcher interface {
	BeginAgain(timing.Time, *inflight.Op)
	Drop(timing.Time, *inflight.Op, error)
	Pass(timing.Time, *inflight.Op, object.NodeID)
}

// Permission is this node's right to run the writes of the partition.
type Permission interface {
	// Stalls grows when this node has stood still while another owner may have run writes, and LossCount when this node loses a permission.
	Stalls() uint64
	LossCount() uint64
	// Defers reports whether other owners wait for this node's writes to end.
	Defers() bool
	// Undisputed reports whether this node has the permission to write, and no other owner waits for it.
	Undisputed() bool
	// Lacks reports whether a permission is missing, and LacksFrom whether that of one owner is.
	Lacks() bool
	LacksFrom(object.NodeID) bool
	// MayGoAround reports whether writes should not wait for the missing permissions.
	MayGoAround() bool
	// AskAgain asks for the missing permissions that no write waits for, if that is due.
	AskAgain(now timing.Time)
}

// New returns the role without a ballot, and makes it the Locker of ops.
func New(ops *inflight.Table, co *coord.Coordinator, d Dispatcher, c Permission, v *Voter, hints *hint.Store) *Transactions {
	en := ops.Env
	tx := &Transactions{Env: en, co: co, dispatcher: d, ops: ops, permission: c, voter: v, offers: offers{co: co, ops: ops}}
	tx.homes.tx, tx.waits.tx = tx, tx
	tx.lender = lender{tx: tx, holds: holds{Env: en, queue: &tx.queue}}
	tx.tries = tries{Env: en, leader: &tx.leader, ops: ops}
	tx.leader = leader{Env: en, follower: tx, voter: v, hints: hints}
	ops.Locks = tx
	return tx
}

// Kick implements follower.
func (tx *Transactions) Kick() {
	if !tx.kicked {
		tx.kicked = true
		tx.Agenda.Add(local.Work{Kind: local.WorkTransactions})
	}
	tx.Out.Ready.More = true
}

// Step does the next thing that there is to do. It makes at most one batch.
func (tx *Transactions) Step(now timing.Time) {
	tx.kicked = false
	l := &tx.leader
	if l.holds(tx.stuck) || tx.voter.lost != nil {
		l.end(now, nil)
	}
	tx.queue.BeginPass(tx.stays)
	tx.waits.check(now)
	tx.updateFence(now)
	if invariants.Enabled {
		tx.lender.assertLocks(l.proposer)
	}
	if tx.mustAwaitPermission() {
		tx.dismissQueued()
	}
	if l.proposer == nil {
		tx.needBallot(now)
		return
	}
	if i := slices.IndexFunc(l.proposer.Proposals(), func(e *register.Proposal) bool { return e.State == register.Committed && !e.Undecided() }); i >= 0 {
		tx.apply(now, l.proposer.Proposals()[i])
		tx.Kick()
		return
	}
	if tx.permission.Defers() { // the next primary's plain writes must meet the entries
		l.proposer.CountCarried()
	}
	if l.due() {
		l.propose(now)
		tx.Kick()
		return
	}
	switch {
	case !l.leads(), tx.awaitsFence():
	case tx.lender.adopts(now), tx.lender.sendsDue(now):
		tx.Kick()
	default:
		tx.tries.begin()
		tx.pass(now)
	}
}

// needBallot takes a ballot if there is work for one. Without a majority it refuses the operations that wait.
func (tx *Transactions) needBallot(now timing.Time) {
	switch {
	case (len(tx.queue.Tickets) == 0 || tx.mustAwaitPermission()) && !tx.recover:
	case tx.detour.inUse(tx.Env):
		if tx.recover {
			tx.detour.remind(now, tx.Env)
		}
		tx.recover = false
	case tx.leader.mayWin():
		tx.leader.prepare(now)
		tx.recover = tx.recover && tx.leader.proposer == nil
	default:
		tx.recover = false
		tx.dismissQueued()
	}
}

// dismissQueued lets the operations that wait for their turn begin again.
func (tx *Transactions) dismissQueued() {
	tx.ops.ForEach(local.Work{Kind: local.WorkSwitch}, func(op *inflight.Op) bool { return op.Phase == inflight.Queued })
}

// Receive takes an owner's vote or its receipts.
func (tx *Transactions) Receive(now timing.Time, from object.NodeID, m wire.Message) {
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

// CheckBallot ends this node's ballot if its own voter has promised a higher one.
func (tx *Transactions) CheckBallot(now timing.Time) { tx.leader.outranked(now, tx.voter.promised()) }

// EndBallot gives up this node's ballot, if it has one. If err is not nil, the store has refused a batch.
func (tx *Transactions) EndBallot(now timing.Time, err error) { tx.leader.end(now, err) }

// EndBackoff is called when the last missing permission has arrived. The other owners have ended their writes and now wait for this node, so a
// pause before its next ballot would stall them all. tx may be nil.
func (tx *Transactions) EndBackoff() {
	if tx != nil {
		tx.leader.retryAt = 0
	}
}

// ballotEnded implements follower. A transaction begins again, unless owners may have its entry.
func (tx *Transactions) ballotEnded(p *register.Proposer, err error) {
	ops := tx.ops
	tx.lender.ballotEnded()
	tx.homes.ballotEnded()
	tx.unstored = nil
	if len(p.Proposals()) > 0 {
		tx.Disowned = tx.Host.Now()
	}
	for _, e := range p.Proposals() {
		op := ops.Find(e.Op)
		switch {
		case op == nil || op.Phase != inflight.Proposing:
		case e.State == register.Staged, p.Introduces(e) && err != nil && tx.Out.Undo.Round != 0:
			op.Phase = inflight.Gathering // no message with the entry has left this node
			op.Replicate.Stamp = object.Stamp{}
		default:
			ops.Timeout(op)
			ops.Detach(op)
		}
	}
	for _, t := range tx.queue.Tickets {
		switch op := tx.holder(t); {
		case op == nil:
		case err != nil:
			ops.Refuse(op.Req, err)
			ops.Detach(op)
		case op.Phase != inflight.Queued:
			op.Phase = inflight.Queued // it has changed nothing, so it only waits to begin again
			tx.Agenda.Add(local.Work{Kind: local.WorkSwitch, Op: op.ID})
		}
	}
	tx.Kick()
}

// Reminded handles an owner that has held entries for long.
func (tx *Transactions) Reminded(by object.NodeID) {
	switch p, owner := tx.leader.proposer, slices.Index(tx.Place.IDs, by); {
	case p == nil:
		tx.recover = true
	case owner >= 0 && p.AwaitsDecision(owner):
		return // a round would change nothing
	default:
		p.Confirm()
	}
	tx.Kick()
}

// PeerDown gives up a round that cannot be won any more, and frees the keys that the node has locked or waits for.
func (tx *Transactions) PeerDown(now timing.Time, node object.NodeID) {
	if p := tx.leader.proposer; p != nil && tx.fences {
		p.RenewFence()
		tx.Kick()
	}
	if len(tx.lender.all) > 0 {
		tx.lender.peerDown(now, node)
		tx.Kick()
	}
	tx.lender.dismiss(node, func(*locks.Ticket) bool { return true })
	if tx.leader.peerDown(now); !tx.leader.mayWin() {
		tx.leader.end(now, nil)
		tx.Kick()
	}
}

// Tick does what the time has come for.
func (tx *Transactions) Tick(now timing.Time) {
	tx.leader.tick(now)
	tx.offers.tick(now)
	tx.tries.tick(now)
	tx.lender.prolong(now)
	tx.lender.dismissBehindAbandoned(now)
	tx.waits.check(now)
	tx.homes.tick(now)
	tx.lender.tick(now, tx.leader.proposer)
	tx.Kick()
}

// Wake lets the next tick come when a transaction needs it.
func (tx *Transactions) Wake() {
	tx.leader.wake()
	tx.offers.wake()
	tx.tries.wake()
	tx.lender.wake()
	tx.waits.wake()
	tx.homes.wake()
	if tx.leader.proposer == nil && (len(tx.queue.Tickets) > 0 || tx.recover) {
		tx.Agenda.Wake(tx.leader.retryAt)
	}
}

// HoldsKeys reports whether a transaction over several slots has locked keys here. tx may be nil.
func (tx *Transactions) HoldsKeys() bool { return tx != nil && len(tx.lender.all) > 0 }

// HoldsEndedUpTo implements inflight.Locker.
func (tx *Transactions) HoldsEndedUpTo(id uint64) bool { return tx.lender.endedUpTo(id) }

// Waiting reports whether the lock queue has tickets. tx may be nil.
func (tx *Transactions) Waiting() bool { return tx != nil && len(tx.queue.Tickets) > 0 }

// Contested reports whether a transaction has or waits for one of the keys. tx may be nil.
func (tx *Transactions) Contested(keys []object.KeyRef) bool {
	return tx != nil && tx.queue.Contested(tx.Opts.Secret, keys)
}

// MayLead reports whether this node could win a ballot.
func (tx *Transactions) MayLead() bool { return tx.leader.mayWin() }

// Proposals returns the entries of this node's ballot. tx may be nil.
func (tx *Transactions) Proposals() []*register.Proposal {
	if tx == nil || tx.leader.proposer == nil {
		return nil
	}
	return tx.leader.proposer.Proposals()
}

// RecoveredEntries is Partition.Recovered. tx may be nil.
func (tx *Transactions) RecoveredEntries() uint64 {
	if tx == nil {
		return 0
	}
	return tx.recovered
}

// DropSoon lets the next tick drop the entries that only wait for that. tx may be nil.
func (tx *Transactions) DropSoon(now timing.Time) {
	if tx != nil && tx.leader.dropAt != 0 {
		tx.leader.dropAt = now
	}
}

// EndHome follows the driver's work on a batch of HomeOps: see HomeBatch.End.
func (tx *Transactions) EndHome(now timing.Time, batch uint64, replies [][]byte) {
	tx.homes.end(now, batch, replies)
}

// DetourVia returns the owner through which transactions go to the leader; 0 for none. tx may be nil.
func (tx *Transactions) DetourVia() object.NodeID {
	if tx == nil {
		return 0
	}
	return tx.detour.via
}

// TakesDetour reports whether there is a detour, and ends a detour that is not needed or not possible any more. tx may be nil.
func (tx *Transactions) TakesDetour() bool { return tx != nil && tx.detour.inUse(tx.Env) }

// levels returns the levels at which a transaction gathers and stores: its own, but at least QUORUM. Its entry stays until a majority has the rows
// in any case.
func (tx *Transactions) levels(r *request.Call) (read, write quorum.Choice) {
	atLeastQuorum := func(c quorum.Choice) quorum.Choice {
		if c.Sloppy || c.Level == quorum.Linear || !c.Level.Majority(tx.Place.Most()) {
			return quorum.Choice{Level: quorum.Quorum}
		}
		return c
	}
	if !r.Write && r.SpanStep() == nil {
		return atLeastQuorum(r.ReadLevel), atLeastQuorum(quorum.Choice{})
	}
	if r.WriteLevel == (quorum.Choice{Level: quorum.LocalQuorum}) { // a majority of all need not be one of the client's datacenter
		return atLeastQuorum(r.ReadLevel), r.WriteLevel
	}
	return atLeastQuorum(r.ReadLevel), atLeastQuorum(r.WriteLevel)
}
