package txn

import (
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/locks"
)

// Transactions that wait for a common key run as one, so a hot key takes one gather and one Accept for all of them. The batch is a request
// of its own, whose members get its outcome.

// batch lets later transactions join op, whose ticket is the first of waiting. Then op runs the batch.
func (tx *Transactions) batch(now timing.Time, op *inflight.Op, waiting []*locks.Ticket) {
	join := tx.Opts.Batch
	if op.Req.HomeOp() != nil {
		join = batchOfHome
	}
	selected := locks.SelectBatch(len(waiting), func(i int) locks.Candidate { return tx.candidate(now, waiting[i]) })
	if selected == nil {
		return
	}
	joined := make([]*inflight.Op, len(selected))
	for i, at := range selected {
		joined[i] = tx.ops.Find(waiting[at].Op)
	}
	tx.ops.Join(joined, join)
}

// candidate describes a ticket for locks.SelectBatch. A transaction can join a batch only if no older transaction needs its keys.
func (tx *Transactions) candidate(now timing.Time, t *locks.Ticket) locks.Candidate {
	if t.Granted || !tx.queue.Free(t.Keys) {
		return locks.Candidate{}
	}
	op := tx.ops.Find(t.Op)
	if op == nil || op.Phase != inflight.Queued || !inflight.Batchable(op) {
		return locks.Candidate{}
	}
	paused := op.Write && tx.voter.Paused()
	if !tx.tries.permits(op.Req) || tx.ops.Hurried(now, op) || paused {
		return locks.Candidate{}
	}
	return locks.Candidate{Keys: t.Keys, Class: inflight.ClassOf(op.Req, tx.Env), Bytes: op.Req.Bytes}
}

// readJoinsWrites reports whether a read is to wait for its keys, since it can then run in their next batch without any message.
func (tx *Transactions) readJoinsWrites(op *inflight.Op) bool {
	return inflight.Batchable(op) && tx.queue.Contested(tx.Opts.Secret, op.Reads.Keys)
}
