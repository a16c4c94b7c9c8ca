package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// sendRows sends rows to every replica, or to the fallback that stands in for it, and begins to count the acks. A write-back is
// not sent to replicas that are known to hold the rows.
func (p *Partition) sendRows(now Time, op *operation, reason wire.Reason, rows []wire.Row, send []bool) {
	p.extend(op, workOfRows(rows).Time())
	m := &wire.Write{
		Header: p.header(op.id, op.budget(now)), Slot: op.slot, Reason: reason, Attempt: op.replicate.attempt,
		Tell:  reason == wire.ReasonClient && op.choice.Level.Majority(p.least),
		Stamp: op.replicate.stamp, Last: op.last(), Rows: rows,
	}
	if op.reissue.overtaken != nil {
		// Some of the rows are of later operations: they must show as well.
		m.Stamp = op.reissue.first
	}
	if reason == wire.ReasonClient && op.req != nil {
		m.Receipt = op.req.receipt()
		p.opts.keepReceipt(m)
	}
	op.replicate.sent, op.reissue.waits = m, false
	op.replicate.covered = 1 << op.replica(op.self)
	if op.from == fromHints {
		op.replicate.covered = 1<<op.replicas - 1
	}
	op.replicate.deposits = op.replicate.deposits[:0]
	client := reason == wire.ReasonClient
	verdict := quorum.Pending
	for i := range op.nodes {
		switch {
		case i == op.self:
			continue
		case i >= op.replicas:
			if client || op.choice.Sloppy {
				p.deposit(now, op, op.standIn[i-op.replicas], op.ids[i])
			}
		case !client && p.holds(op, i, send):
			op.replicate.covered |= 1 << i
			verdict = op.ack(i)
		case op.tally.Failed(i):
			if client && !op.replicate.covered.has(i) && !op.standsIn(i) {
				p.keepHints(op, i)
			}
		default:
			p.send(op.ids[i], m)
		}
	}
	if verdict == quorum.Won {
		p.counted(now, op, verdict)
		return
	}
	p.ownWhenDurable(now, held{op: op.id, phase: awaiting, attempt: op.replicate.attempt})
}

// holds reports whether node i replied with the rows that the answer shows, of all keys that are sent.
func (p *Partition) holds(op *operation, i int, send []bool) bool {
	if !op.gather.answered.has(i) || op.gather.notCopied.has(i) || op.gather.expiredSince {
		return false
	}
	k := len(op.gather.final)
	for j, d := range op.gather.final {
		if send[j] && op.gather.digests[i*k+j] != d {
			return false
		}
	}
	return true
}

// standsIn reports whether a fallback stands in for replica i.
func (op *operation) standsIn(i int) bool { return slices.Contains(op.standIn, i) }

// counted goes on after an ack or a failure of an operation whose rows were sent.
func (p *Partition) counted(now Time, op *operation, verdict quorum.Verdict) {
	if op.req != nil {
		switch verdict {
		case quorum.Won:
			p.answer(op.req, nil, 0)
			p.linger(op)
			return
		case quorum.Lost:
			p.timeout(op)
			p.linger(op)
			return
		}
	}
	p.finishLingering(op)
}

// timeout answers that nobody knows whether the operation takes effect, before its deadline: nothing can make it succeed any
// more.
func (p *Partition) timeout(op *operation) {
	p.stats.Timeouts++
	p.stats.Lost++
	p.answer(op.req, op.timeoutError(), 0)
}

// linger keeps an answered operation for what comes late, as long as that is of use.
func (p *Partition) linger(op *operation) {
	op.req, op.reissue.waits = nil, false
	op.reads = object.ReadSet{} // the request's
	p.endReissue(op)
	if !op.listed {
		p.recycle(op)
		return
	}
	op.phase = lingering
	p.finishLingering(op)
}

// finishLingering lets an answered operation go once nothing is missing.
func (p *Partition) finishLingering(op *operation) {
	if op.phase != lingering {
		return
	}
	switch {
	case op.replicate.sent == nil:
		if op.gather.asked&^op.gather.answered != 0 {
			return
		}
	case op.replicate.sent.Reason == wire.ReasonClient:
		if op.replicate.covered != 1<<op.replicas-1 || len(op.replicate.deposits) > 0 {
			return
		}
	}
	p.forget(op)
}

func (p *Partition) receiveWriteReply(now Time, from object.NodeID, m *wire.WriteReply) {
	if m.Asker != p.opts.Inc {
		return
	}
	if p.replayed(now, from, m) || p.pushed(now, from, m) {
		return
	}
	op := p.find(m.ID)
	if op == nil || op.replicate.sent == nil {
		return
	}
	i := op.index(from)
	if i < 0 || i == op.self || m.Attempt != op.replicate.attempt {
		return
	}
	replica := op.replica(i)
	switch m.Status {
	case wire.StatusOK:
		op.replicate.covered |= 1 << replica
		op.dropDeposit(replica)
		p.counted(now, op, op.ack(i))
	case wire.StatusShadowed:
		op.replicate.covered |= 1 << replica
		p.shadowed(now, op, i, m)
	case wire.StatusEpoch:
		// It says nothing of the rows: they are on their way to it again since this node switched, or will be when it does. One
		// that is behind, and whose driver could not keep them until it is not, gets a hint at the deadline.
		p.outdated(from, &m.Header, m.Status)
	default:
		p.missed(now, op, i)
	}
}

// missed counts a node out that refused the rows or is not reachable any more, and sees to a hint.
func (p *Partition) missed(now Time, op *operation, i int) {
	replica := op.replica(i)
	verdict := op.fail(i)
	if op.replicate.sent.Reason == wire.ReasonClient && !op.replicate.covered.has(replica) {
		if i >= op.replicas || op.hasDeposit(replica) {
			// The fallback failed too.
			op.dropDeposit(replica)
			p.keepHints(op, replica)
		} else {
			p.handOff(now, op, replica)
		}
	}
	p.counted(now, op, verdict)
}
