package dynamo

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/repair"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/dynamo/transfer"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/cluster/wire/audit"
	"github.com/rondokv/rondo/datatype/object"
)

// This file has the inputs of a Partition. Each call is one step.
//
// Invariant: two operations never share a step, because a step's rows become readable only after the node has stored them.

// Begin starts a client's operation, or starts one again that ended with ErrClockCeiling. The core holds on to req until it is
// Finished.
func (p *Partition) Begin(now timing.Time, req *request.Request) {
	p.beginStep()
	r := p.beginTry(req)
	p.en.Out.Current.Req = r
	if r.AvoidsSelf && (local.Reserve{Env: &p.en}).OthersSuffice(r, p.en.Opts.ID) {
		r.Refusers = []object.NodeID{p.en.Opts.ID}
	}
	p.dispatch.begin(now, r)
}

// beginTry clears what an earlier try has left in a request.
func (p *Partition) beginTry(req *request.Request) *request.Call {
	r := request.CallOf(req)
	r.Finished, r.Err, r.Seq, r.TryState = false, nil, 0, request.TryState{}
	if r.Route.Fits(p.en.Cluster()) {
		r.Taken = r.Route
	}
	return r
}

// Resume is the step that follows the driver's work on a LongOp. It runs the operation again if the driver has walked for it. Otherwise it sends the reply, or
// req.Err.
func (p *Partition) Resume(now timing.Time, req *request.Request, again bool) {
	r := request.CallOf(req)
	p.beginStep()
	r.CloseSnapshot()
	if again && r.From.Limit != 0 && p.en.Host.Now() > r.From.Limit {
		r.Err, again = request.ErrPastLimit, false
	}
	if !again {
		p.en.Out.LetOut(local.Held{Message: p.dispatch.ops.ForwardReply(r)})
		return
	}
	r.Finished, r.ReadsLong = false, false // if the names are evicted already, the core walks
	p.dispatch.begin(now, r)
}

// Receive takes a peer's message. The message is this node's for good, but may be shared: it is not changed.
//
// Messages may be lost, delayed, reordered and repeated, but a Forward must not come twice: it would run twice. Links over TCP
// that never send again see to that.
func (p *Partition) Receive(now timing.Time, from object.NodeID, m wire.Message) {
	p.beginStep()
	h := m.Head()
	if err := p.en.Host.Observe(h.HLC); err != nil {
		p.en.Stats.Refused++
		p.en.Out.Event(local.Event{Kind: local.EventDrift, Peer: from, Err: err})
		p.en.Out.Reject(from, m, wire.StatusDrift)
		if !errors.Is(err, request.ErrClockCeiling) { // its later answers would be refused too
			p.permission.stopAwaiting(from, m)
			p.dispatch.forwarder.stopAwaiting(now, from, m)
			p.doWork(now)
		}
		return
	}
	if e := ring.Epoch(h.Epoch); (e < p.en.Place.Since || e > p.en.Place.Ring.Epoch()) && wire.IsRequest(m) {
		p.en.Stats.Fenced++
		p.en.Out.Reject(from, m, wire.StatusEpoch)
		return
	}
	if slot, ok := wire.SlotOf(m); ok && p.en.Place.Ring.PartitionOf(ring.Slot(slot)) != p.en.Place.Number {
		p.en.Stats.Refused++
		p.en.Out.Reject(from, m, wire.StatusNotReplica)
		return
	}
	if p.dispatch.closed != notClosed && !ofForwarding(m) {
		refuseClosed(&p.en, from, m)
		return
	}
	switch m := m.(type) {
	case *wire.Read:
		p.replica().receiveRead(from, m)
	case *wire.ReadReply:
		p.dispatch.coord.ReceiveReadReply(now, from, m)
	case *wire.Write:
		p.replica().receiveWrite(now, from, m)
	case *wire.WriteReply:
		p.receiveWriteReply(now, from, m)
	case *wire.Forward:
		p.dispatch.forwarder.receiveForward(now, from, m, p.mem.parsed)
	case *wire.ForwardReply:
		p.dispatch.forwarder.ReceiveForwardReply(now, from, m)
	case *wire.Notice:
		p.dispatch.ops.ReceiveDelay(m)
	case *wire.Ask:
		switch {
		case m.What != repair.AskRound:
			p.permission.receive(now, from, m)
		case audit.IsRequest(m.Body):
			p.audit.Receive(now, from, m)
		default:
			p.rounds.Receive(now, from, m)
		}
	case *wire.Answer:
		if m.ID&local.RoundIDs != 0 {
			p.rounds.ReceiveAnswer(now, from, m)
			p.audit.ReceiveAnswer(now, from, m)
			break
		}
		p.permission.receiveAnswer(now, from, m)
	case *wire.Prepare, *wire.Promise, *wire.Accept, *wire.Accepted, *wire.Remind:
		p.receiveOfRegister(now, from, m)
	case *wire.Recall:
		p.replica().receiveRecall(from, m)
	case *wire.Recalled:
		p.receiveRecalled(now, from, m)
	case *wire.Compare:
		transfer.NewSource(&p.en).ReceiveCompare(from, m)
	case *wire.Compared:
		taken := p.dispatch.coord.Syncs.Receive(now, from, m)
		if !taken {
			p.transfers.ReceiveCompared(now, from, m)
		}
	case *wire.Fetch:
		transfer.NewSource(&p.en).ReceiveFetch(from, m)
	case *wire.Fetched:
		taken := p.dispatch.coord.Syncs.Receive(now, from, m)
		if !taken {
			p.transfers.ReceiveFetched(now, from, m)
		}
	}
	if p.permission.Defers() || len(p.en.Agenda.Works) > 0 || p.en.Agenda.Stale {
		p.doWork(now)
	}
}

// receiveOfRegister passes a message about the register to its role.
func (p *Partition) receiveOfRegister(now timing.Time, from object.NodeID, m wire.Message) {
	if p.voter.IsLost() {
		p.voter.ReceiveWhileLost(from, m)
		return
	}
	tx := p.dispatch.txns.Transactions
	switch m := m.(type) {
	case *wire.Prepare:
		p.voter.ReceivePrepare(from, m)
	case *wire.Accept:
		p.voter.ReceiveAccept(now, from, m)
	case *wire.Promise:
		if !p.transfers.ReceiveRegister(now, from, m) && tx != nil {
			tx.Receive(now, from, m)
		}
	case *wire.Accepted:
		if tx != nil {
			tx.Receive(now, from, m)
		}
	case *wire.Remind:
		p.dispatch.txns.need().ReceiveRemind(from, m)
	}
	if tx != nil {
		tx.CheckBallot(now)
	}
}

// receiveWriteReply passes an ack to the role that sent the rows.
func (p *Partition) receiveWriteReply(now timing.Time, from object.NodeID, m *wire.WriteReply) {
	if m.Asker != p.en.Opts.Inc {
		return
	}
	p.en.Out.WriteAnswered(m.ID)
	if !p.hints.Replayed(now, from, m) && !p.transfers.Pushed(now, from, m) && !p.dispatch.coord.Syncs.Receive(now, from, m) {
		p.dispatch.coord.ReceiveWriteReply(now, from, m)
	}
}

// receiveRecalled passes an owner's receipts to the role that has asked for them.
func (p *Partition) receiveRecalled(now timing.Time, from object.NodeID, m *wire.Recalled) {
	if m.Asker != p.en.Opts.Inc || p.en.Out.Outdated(from, &m.Header, m.Status) || m.Status != wire.StatusOK {
		return
	}
	p.transfers.ReceiveReceipts(from, m)
	if p.dispatch.txns.exist() {
		p.dispatch.txns.Receive(now, from, m)
	}
}

// Durable says that all batches up to one are as durable as the policy says.
func (p *Partition) Durable(now timing.Time, batch uint64) {
	p.beginStep()
	p.en.MadeDurable(now, batch)
	p.doWork(now)
}

// Unreachable says that a node was found dead: nobody needs to wait for it any more.
func (p *Partition) Unreachable(now timing.Time, node object.NodeID) {
	p.beginStep()
	p.hints.PeerDown(node)
	p.transfers.PeerDown(now, node)
	p.dispatch.coord.Syncs.PeerDown(node)
	p.rounds.PeerDown(node)
	p.voter.PeerDown(now)
	if p.permission.Asking() {
		p.permission.askPermissions(now) // there may be a link to the node all the same
	}
	if p.dispatch.txns.exist() {
		p.dispatch.txns.PeerDown(now, node)
	}
	p.dispatch.ops.ForEach(local.Work{Kind: local.WorkDead, Node: node}, nil)
	p.doWork(now)
}

// Overdue says that local.Peer.Overdue has turned true for a node.
func (p *Partition) Overdue(now timing.Time, node object.NodeID) {
	p.beginStep()
	p.dispatch.ops.ForEach(local.Work{Kind: local.WorkOverdue, Node: node}, nil)
	if p.permission.MayGoAround() && !p.permission.Defers() {
		p.permission.wakeWaiting()
	}
	p.doWork(now)
}

// StoodStill says that the node did not run for a while: others may have taken it for dead. It is no step.
func (p *Partition) StoodStill() {
	if p.en.Single {
		return
	}
	if p.dispatch.ops.All.Len() > 0 || p.dispatch.txns.HoldsKeys() {
		p.permission.contested().stalls++ // what operations have gathered or lent is older than that
	}
	p.permission.losePermissions(p.en.Place.IDs)
	p.fast.state = unjudged
}

// TakeOver lets the primary ask for the permission of a sick owner ahead of the next write, which would have to wait for that owner.
func (p *Partition) TakeOver(now timing.Time) {
	p.beginStep()
	pm := &p.permission
	if pm.Asking() || !p.en.IsPrimary() || !slices.ContainsFunc(pm.missing, func(m missing) bool { return p.en.Sick(m.node) }) {
		return
	}
	pm.beginAsking(now)
}

// SwitchRing is the step that takes the partition into a later epoch. Where its lists or stage change, what is under way goes
// on by the new ones: what has stored nothing is begun again, what waits for acks sends its rows to the owners of now.
func (p *Partition) SwitchRing(now timing.Time, r *ring.Ring) {
	p.beginStep()
	old, before, wasAlone := p.en.Place, p.en.Place.Ring.Epoch(), p.en.Alone
	if r.Epoch() <= before {
		return
	}
	p.en.SetRing(r)
	p.fast.state = unjudged             // beginStep leaves this out on a standalone node
	if p.dispatch.closed != notClosed { // the other roles begin with the ring that Open finds
		p.dispatch.ops.ForEach(local.Work{Kind: local.WorkSwitch}, nil)
		p.doWork(now)
		return
	}
	p.rounds.RingChanged(before)
	p.permission.ringChanged(&old)
	p.audit.Interrupt()
	p.en.Journal.RingChanged(wasAlone)
	p.en.Record.RingChanged(&old, wasAlone)
	// A standalone node has no leader, so its ballot ends even if the lists stay.
	if p.en.Place.Since <= before && (wasAlone || !p.en.Alone || !p.en.Votes) {
		// What a peer of a later epoch refused waits for this one, whatever has changed in it.
		p.dispatch.ops.ForEach(local.Work{Kind: local.WorkSwitch}, func(op *inflight.Op) bool { return op.Forward.Fenced })
		p.doWork(now)
		return
	}
	p.en.OutOfSync.Retain(p.en.Place.Owns)
	p.hints.RingChanged()
	if p.dispatch.txns.exist() {
		p.dispatch.txns.EndBallot(now, nil)
	}
	if p.voter.DoubtAlone(); p.voter.Unsettled() {
		p.en.Agenda.First(local.Work{Kind: local.WorkSettle})
	}
	p.transfers.RingChanged(old.Self >= 0)
	p.dispatch.coord.Syncs.Cancel()
	p.dispatch.ops.ForEach(local.Work{Kind: local.WorkSwitch}, nil)
	if !p.hints.Empty() {
		p.en.Agenda.Add(local.Work{Kind: local.WorkReplay})
	}
	p.doWork(now)
}

// NextTimer returns when Tick is due, false when nothing waits for the time to pass. A step can change it, and so can a
// node that comes back: hints wait for it.
func (p *Partition) NextTimer() (timing.Time, bool) {
	at := p.fast.earliest(p.en.Agenda.Timer)
	if p.fast.state >= readable { // it has neither hints nor removals
		return at, at != 0
	}
	for _, other := range [...]timing.Time{p.hints.ReplayAt(), p.en.Out.Removals.DueAt()} {
		if other != 0 && (at == 0 || other < at) {
			at = other
		}
	}
	return at, at != 0
}

// setTimer finds out anew when something is due.
func (p *Partition) setTimer() {
	p.en.Agenda.Timer = 0
	for _, e := range p.dispatch.ops.All.Entries {
		if e.Op != nil {
			p.en.Agenda.Wake(e.Op.Due())
		}
	}
	p.hints.Wake()
	p.transfers.Wake()
	p.dispatch.coord.Syncs.Wake()
	p.rounds.Wake()
	p.audit.Wake()
	p.permission.wake()
	p.voter.Wake()
	if p.dispatch.txns.exist() {
		p.dispatch.txns.Wake()
	}
}

// Tick does what the time has come for.
func (p *Partition) Tick(now timing.Time) {
	p.beginStep()
	p.dispatch.ops.ForEach(local.Work{Kind: local.WorkTick}, func(op *inflight.Op) bool { return op.Due() <= now })
	p.en.Out.TickRemovals(now)
	p.hints.Tick(now)
	p.permission.tick(now)
	if p.voter.Tick(now) {
		p.dispatch.txns.need().Reminded(p.en.Opts.ID)
	}
	if p.dispatch.txns.exist() {
		p.dispatch.txns.Tick(now)
	}
	p.transfers.Tick(now)
	p.dispatch.coord.Syncs.Tick(now)
	p.rounds.Tick(now)
	if p.audit.Due(now) {
		p.en.Agenda.Add(local.Work{Kind: local.WorkAudit})
	}
	p.doWork(now)
	p.setTimer()
}

// More takes a further step of what the last input brought. Call it as long as Ready.More says so, before any other input.
func (p *Partition) More(now timing.Time) {
	p.beginStep()
	p.doWork(now)
}

// doWork does what there is to do until something of it makes a batch.
func (p *Partition) doWork(now timing.Time) {
	p.doWorks(now)
	if p.permission.answerDeferred() {
		p.doWorks(now)
	}
	p.en.Out.Ready.More = len(p.en.Agenda.Works) > 0
	if p.en.Agenda.Stale && !p.en.Out.Ready.More {
		p.en.Agenda.Stale = false
		// An idle partition needs no tick for deadlines that it has met. A timer that is due stays: setTimer knows no request for a tick at once.
		if p.en.Agenda.Timer > now && p.dispatch.ops.All.Len() == 0 {
			p.setTimer()
		}
	}
}

// doWorks is doWork without what the end of it lets others do.
func (p *Partition) doWorks(now timing.Time) {
	for p.en.Agenda.HasNext() && !p.en.Out.Step.Batch {
		w := p.en.Agenda.Next()
		p.dispatch.ops.Storing, p.en.Out.Undo.Vote, p.en.Out.Current.Alone = nil, nil, nil // of what was done before in this step, which made no batch
		p.en.Out.Undo.Write, p.en.Out.Undo.Frees, p.en.Out.Undo.Grows = nil, false, false
		p.en.Out.Undo.Decided = nil
		p.en.Out.Undo.Round, p.en.Out.Undo.Applies, p.en.Out.Undo.Settles = 0, 0, 0
		switch w.Kind {
		case local.WorkOwnRows:
			p.dispatch.coord.OwnRowsDurable(now, w)
		case local.WorkReplay:
			p.hints.Replay(now)
		case local.WorkUnasked:
			p.permission.cannotAsk(w.Node)
		case local.WorkTransactions:
			p.dispatch.txns.Step(now)
		case local.WorkDecide:
			p.voter.Decide(now)
		case local.WorkAudit:
			p.audit.Work(now)
		case local.WorkSyncs:
			p.dispatch.coord.Syncs.Work(now)
		case local.WorkSettle:
			p.voter.Settle(now)
		default:
			if op := p.dispatch.ops.Find(w.Op); op != nil {
				p.dispatch.workOn(now, op, w)
			}
		}
	}
	p.en.Agenda.Tidy()
}

// HomeBatch is the HomeOps that the driver is to run as one transaction. The driver calls End afterwards.
type HomeBatch request.HomeBatch

// End is the step that follows the driver's work on the batch. replies has the replies of the first members, and is nil after any
// error. REQUIRES: if the batch was committed, these are the members of its Commit.
func (b *HomeBatch) End(p *Partition, now timing.Time, replies [][]byte) {
	p.beginStep()
	p.dispatch.txns.need().EndHome(now, b.ID, replies)
	p.doWork(now)
}
