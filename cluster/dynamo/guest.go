package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// guest is this node's part in the latest round of a partition, whoever conducts it. It is in memory only: a node that was started again has no
// part in a round that had begun before.
type guest struct {
	by       object.NodeID
	round    uint64
	question uint64
	before   uint64          // operations up to this id had begun when the question came
	level    bool            // it was here when the operations before the round had ended
	apart    []object.NodeID // who lacks rows without a hint since the round began
	batch    uint64          // that stores the mark
}

// receiveRound answers a question of a round once it is done.
func (p *Partition) receiveRound(now Time, from object.NodeID, m *wire.Ask) {
	verdict := byte(roundRefused)
	q, ok := parseQuestion(m.Body)
	if ok && ring.Epoch(m.Epoch) == p.ring.Epoch() {
		verdict = p.takePart(now, from, m.ID&(roundIDs-1), &q)
	}
	if verdict == 0 {
		return
	}
	body := []byte{verdict}
	if verdict == roundDone && q.stage == stageAgree && p.opts.Checkpoints != nil {
		body = append(body, 1)
	}
	p.sendDurable(from, &wire.Answer{Header: p.reply(&m.Header), Body: body})
}

// takePart does what a stage asks for, and returns the verdict; 0 while it is not done.
func (p *Partition) takePart(now Time, from object.NodeID, number uint64, q *question) byte {
	if p.moves() {
		return roundRefused
	}
	g := p.guest
	if g == nil || g.by != from || g.round != q.round {
		if q.stage != stageSettle && q.stage != stageSpread {
			return roundRefused
		}
		g = &guest{by: from, round: q.round, level: q.stage == stageSettle}
		p.guest = g
	}
	if g.question != number {
		g.question, g.before = number, p.lastID
	}
	done := false
	switch q.stage {
	case stageSettle, stageSettleAgain:
		done = p.settledUpTo(g.before)
	case stageDeliver, stageDeliverAgain:
		p.mark.floor = max(p.mark.floor, q.floor) // in memory: a later stage stores it
		done = len(p.hinted) == 0
	case stageSpread:
		done = p.self >= 0 && p.copiedFrom(now, from, number)
	case stageAgree:
		if !g.level {
			return roundRefused
		}
		if m := (mark{agreed: q.mark, used: p.mark.used, before: p.mark.before, floor: q.floor, epoch: p.ring.Epoch()}); m != p.mark {
			p.putMark(m)
			p.since = max(p.since, m.epoch)
			p.apart, g.batch = slices.Clone(g.apart), p.applied
			p.hold(p.applied, held{}) // so that the driver tells when it is durable
		}
		done = p.opts.passCheckpoint(q, p.ring.Epoch())
	case stageForget:
		if p.mark.agreed != q.mark {
			return roundRefused
		}
		if !p.opts.passCheckpoint(q, p.ring.Epoch()) {
			return 0
		}
		if p.mark.used != q.mark {
			m := p.mark
			m.used, m.before = q.mark, m.used
			p.putMark(m)
			if p.tree != nil {
				p.tree.stale.addAll(p.tree.mortal)
			}
			p.transfer = &transfer{role: TransferForget}
		}
		done = true
	}
	if done {
		return roundDone
	}
	return 0
}

// settledUpTo reports whether all operations up to an id have ended. Those that another node runs hold no rows here.
func (p *Partition) settledUpTo(id uint64) bool {
	return !slices.ContainsFunc(p.ops.entries, func(e tableEntry) bool {
		return e.op != nil && e.id <= id && e.op.phase != forwarding && e.op.phase != claiming
	})
}

// copiedFrom reports whether this node has copied what another owner had when it was first asked for it under this number, and begins to copy
// if it has not.
func (p *Partition) copiedFrom(now Time, from object.NodeID, number uint64) bool {
	asked := copyOf{from, number}
	if p.copied == asked {
		return true
	}
	if t := p.transfer; t == nil || t.role != TransferRepair || t.copies != asked {
		p.transfer = &transfer{role: TransferRepair, does: copying{}, copies: asked}
		p.wake(now)
	}
	return false
}

// copyOf names a copy that a round asks for: of another owner's rows, by the number of the question.
type copyOf struct {
	from   object.NodeID
	number uint64
}
