package dynamo

import (
	"errors"

	"github.com/rondokv/rondo/cluster/internal/audit"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// Receive takes a peer's message. The message is this node's for good, but may be shared: it is not changed.
//
// Messages may be lost, delayed, reordered and repeated, but a Forward must not come twice: it would run twice. Links over TCP
// that never send again see to that.
func (p *Partition) Receive(now Time, from object.NodeID, m wire.Message) {
	p.beginStep()
	h := m.Head()
	if err := p.host.Observe(h.HLC); err != nil {
		p.stats.Refused++
		p.out.event(Event{Kind: EventDrift, Peer: from, Err: err})
		p.out.reject(from, m, wire.StatusDrift)
		if !errors.Is(err, ErrClockCeiling) { // its later answers would be refused too
			p.claim.stopAwaiting(from, m)
			p.coord.forwarder.stopAwaiting(now, from, m)
			p.doWork(now)
		}
		return
	}
	if e := ring.Epoch(h.Epoch); (e < p.place.since || e > p.place.ring.Epoch()) && wire.IsRequest(m) {
		p.stats.Fenced++
		p.out.reject(from, m, wire.StatusEpoch)
		return
	}
	if slot, ok := wire.SlotOf(m); ok && p.place.ring.PartitionOf(ring.Slot(slot)) != p.place.number {
		p.stats.Refused++
		p.out.reject(from, m, wire.StatusNotReplica)
		return
	}
	switch m := m.(type) {
	case *wire.Read:
		p.replica.receiveRead(from, m)
	case *wire.ReadReply:
		p.coord.receiveReadReply(now, from, m)
	case *wire.Write:
		p.replica.receiveWrite(now, from, m)
	case *wire.WriteReply:
		p.receiveWriteReply(now, from, m)
	case *wire.Forward:
		p.coord.forwarder.receiveForward(now, from, m)
	case *wire.ForwardReply:
		p.coord.forwarder.receiveForwardReply(now, from, m)
	case *wire.Notice:
		p.coord.ops.receiveDelay(m)
	case *wire.Ask:
		switch {
		case m.What != AskRound:
			p.claim.receive(now, from, m)
		case audit.IsRequest(m.Body):
			p.Audit.owner.receive(now, from, m)
		default:
			p.participant.receive(now, from, m)
		}
	case *wire.Answer:
		if m.ID&roundIDs != 0 {
			p.conductor.receiveAnswer(now, from, m)
			p.Audit.receiveAnswer(now, from, m)
			break
		}
		p.claim.receiveAnswer(now, from, m)
	case *wire.Prepare, *wire.Promise, *wire.Accept, *wire.Accepted, *wire.Remind:
		p.receiveOfRegister(now, from, m)
	case *wire.Recall:
		p.replica.receiveRecall(from, m)
	case *wire.Recalled:
		p.receiveRecalled(from, m)
	case *wire.Compare:
		p.source.receiveCompare(from, m)
	case *wire.Compared:
		p.transfers.receiveCompared(now, from, m)
	case *wire.Fetch:
		p.source.receiveFetch(from, m)
	case *wire.Fetched:
		p.transfers.receiveFetched(now, from, m)
	}
	if p.claim.defers() || len(p.agenda.works) > 0 || p.agenda.stale {
		p.doWork(now)
	}
}

// receiveOfRegister passes a message about the register to its role.
func (p *Partition) receiveOfRegister(now Time, from object.NodeID, m wire.Message) {
	if f := p.voter.lost; f != nil {
		f.receive(from, m)
		return
	}
	tx := p.coord.ops.txns
	switch m := m.(type) {
	case *wire.Prepare:
		p.voter.receivePrepare(from, m)
	case *wire.Accept:
		p.voter.receiveAccept(now, from, m)
	case *wire.Promise:
		if !p.transfers.receiveRegister(now, from, m) && tx != nil {
			tx.leader.receivePromise(now, from, m)
			tx.giveWay(now, from, m.Promised, m.Version.Ballot)
		}
	case *wire.Accepted:
		if tx != nil {
			tx.offers.receive(now, from, m)
			tx.leader.receiveAccepted(now, from, m)
			tx.giveWay(now, from, m.Promised)
		}
	case *wire.Remind:
		p.coord.transactions().receiveRemind(from)
	}
	if tx != nil {
		tx.leader.outranked(now, p.voter.promised())
	}
}

// receiveWriteReply passes an ack to the role that sent the rows.
func (p *Partition) receiveWriteReply(now Time, from object.NodeID, m *wire.WriteReply) {
	if m.Asker != p.opts.Inc {
		return
	}
	p.out.endRemovals(func(pop removal) bool { return pop.write.ID == m.ID })
	if !p.hints.replayed(now, from, m) && !p.transfers.pushed(now, from, m) {
		p.coord.receiveWriteReply(now, from, m)
	}
}
