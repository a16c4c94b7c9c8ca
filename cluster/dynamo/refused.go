package dynamo

import "github.com/rondokv/rondo/cluster/wire"

// Refused takes back what the step did because the store refused its writes: nothing was stored.
func (p *Partition) Refused(err error) {
	empty(&p.ready.Stored)
	if !p.step.batch {
		return
	}
	p.opts.Elements.Forget(p.ready.Writes)
	hints := lostHints(p.ready.Writes)
	p.unmerge()
	undo := &p.undo
	switch {
	case undo.reply != nil: // a peer's rows
		undo.reply.Status, undo.reply.Rows = wire.StatusFull, nil
		p.send(undo.replyTo, undo.reply)
	case undo.op != nil && undo.op.req != nil:
		p.operationRefused(undo.op, err)
	case p.current.alone != nil:
		p.answer(p.current.alone, err, 0)
	case undo.move != nil:
		p.moveRefused()
	case p.step.purge:
		p.transfer = nil // the next purge finds these rows again
	default: // hints that this node was to keep, or that were delivered and could go
		p.stats.HintsLost += uint64(len(hints))
		for _, target := range hints {
			p.leaveApart(target)
		}
		p.nextReplay += replayPause // no hurry to deliver the same ones again
	}
}

// operationRefused is for an operation whose rows the store refused. One that changed nothing goes on: others may hold what it shows.
func (p *Partition) operationRefused(op *operation, err error) {
	if sent := op.replicate.sent; sent != nil && sent.Reason == wire.ReasonWriteBack {
		p.counted(0, op, op.fail(op.self))
		return
	}
	clear(p.ready.Messages[p.undo.messages:])
	p.ready.Messages = p.ready.Messages[:p.undo.messages]
	if op.replicate.attempt > 0 {
		p.timeout(op) // it was stored under an earlier stamp
	} else {
		p.answer(op.req, err, 0)
	}
	p.forget(op)
}
