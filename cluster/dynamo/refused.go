package dynamo

import (
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// Refused takes back what the step did because the store refused its writes: nothing was stored.
func (p *Partition) Refused(err error) {
	empty(&p.en.out.ready.Stored)
	if !p.en.out.step.batch {
		return
	}
	hints := lostHints(p.en.out.ready.Writes)
	p.en.rollBack()
	undo, op := &p.en.out.undo, p.coord.ops.storing
	switch {
	case undo.audit: // the record is as before, and the next pass or sweep repeats the work
		p.en.audits.Failures++
	case undo.round != 0: // no owner may hold a version that the leader's own acceptor lacks
		p.en.out.dropMessages()
		p.coord.ops.txns.endBallot(undo.round, err)
	case undo.applies != 0:
		p.coord.ops.txns.endBallot(undo.applies, err)
		p.hints.refused(hints)
	case undo.vote != nil:
		p.voter.voteRefused()
	case undo.settles != 0:
		p.voter.settleRefused()
	case undo.reply != nil: // a peer's rows
		undo.reply.Status, undo.reply.Rows = wire.StatusFull, nil
		p.en.out.send(undo.replyTo, undo.reply)
	case op != nil && op.req != nil:
		p.coord.operationRefused(op, err)
	case p.en.out.current.alone != nil:
		p.coord.ops.answer(p.en.out.current.alone, err, 0)
	case undo.moves:
		p.transfers.refused()
	case p.en.out.ready.Purge:
		p.transfers.purgeRefused()
	default: // hints that this node was to keep, or that were delivered and could go
		p.hints.refused(hints)
	}
}

// operationRefused is for an operation whose rows the store refused. One that changed nothing goes on: others may hold what it shows.
func (co *coordinator) operationRefused(op *operation, err error) {
	if sent := op.replicate.sent; sent != nil && sent.Reason == wire.ReasonWriteBack {
		co.counted(0, op, op.fail(op.self))
		return
	}
	co.out.dropMessages()
	if op.replicate.attempt > 0 {
		co.ops.timeout(op) // it was stored under an earlier stamp
	} else {
		co.ops.answer(op.req, err, 0)
	}
	co.ops.end(op)
}

// refused handles a batch that the store did not take. targets has the node of each hint that the batch was to store.
func (hs *hintStore) refused(targets []object.NodeID) {
	hs.stats.HintsLost += uint64(len(targets))
	for _, target := range targets {
		hs.outOfSync.add(target)
	}
	hs.nextReplay += replayPause // no hurry to deliver the same ones again
}
