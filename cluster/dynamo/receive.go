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
	if err := p.en.host.Observe(h.HLC); err != nil {
		p.en.stats.Refused++
		p.en.out.event(localEvent{Kind: EventDrift, Peer: from, Err: err})
		p.en.out.reject(from, m, wire.StatusDrift)
		if !errors.Is(err, ErrClockCeiling) { // its later answers would be refused too
			p.claim.stopAwaiting(from, m)
			p.coord.forwarder.stopAwaiting(now, from, m)
			p.doWork(now)
		}
		return
	}
	if e := ring.Epoch(h.Epoch); (e < p.en.place.since || e > p.en.place.ring.Epoch()) && wire.IsRequest(m) {
		p.en.stats.Fenced++
		p.en.out.reject(from, m, wire.StatusEpoch)
		return
	}
	if slot, ok := wire.SlotOf(m); ok && p.en.place.ring.PartitionOf(ring.Slot(slot)) != p.en.place.number {
		p.en.stats.Refused++
		p.en.out.reject(from, m, wire.StatusNotReplica)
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
			p.audit.receive(now, from, m)
		default:
			p.rounds.receive(now, from, m)
		}
	case *wire.Answer:
		if m.ID&roundIDs != 0 {
			p.rounds.receiveAnswer(now, from, m)
			p.audit.receiveAnswer(now, from, m)
			break
		}
		p.claim.receiveAnswer(now, from, m)
	case *wire.Prepare, *wire.Promise, *wire.Accept, *wire.Accepted, *wire.Remind:
		p.receiveOfRegister(now, from, m)
	case *wire.Recall:
		p.replica.receiveRecall(from, m)
	case *wire.Recalled:
		p.receiveRecalled(now, from, m)
	case *wire.Compare:
		p.source.receiveCompare(from, m)
	case *wire.Compared:
		p.transfers.receiveCompared(now, from, m)
	case *wire.Fetch:
		p.source.receiveFetch(from, m)
	case *wire.Fetched:
		p.transfers.receiveFetched(now, from, m)
	}
	if p.claim.defers() || len(p.en.agenda.works) > 0 || p.en.agenda.stale {
		p.doWork(now)
	}
}

// receiveOfRegister passes a message about the register to its role.
func (p *Partition) receiveOfRegister(now Time, from object.NodeID, m wire.Message) {
	if p.voter.isLost() {
		p.voter.receiveWhileLost(from, m)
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
			tx.receive(now, from, m)
		}
	case *wire.Accepted:
		if tx != nil {
			tx.receive(now, from, m)
		}
	case *wire.Remind:
		p.coord.transactions().receiveRemind(from)
	}
	if tx != nil {
		tx.checkBallot(now)
	}
}

// receiveWriteReply passes an ack to the role that sent the rows.
func (p *Partition) receiveWriteReply(now Time, from object.NodeID, m *wire.WriteReply) {
	if m.Asker != p.en.opts.Inc {
		return
	}
	p.en.out.writeAnswered(m.ID)
	if !p.hints.replayed(now, from, m) && !p.transfers.pushed(now, from, m) {
		p.coord.receiveWriteReply(now, from, m)
	}
}
