package txn

import (
	"cmp"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/locks"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/datatype/object"
)

// homes runs the HomeOps of a partition. The HomeOps of one slot wait for one key of the lock queue, so they run batch after batch:
//
//	queued ──> coordinating ─┬─ the driver's Commit stages the decision, with the receipts ──> proposing ── End ──> answer
//	                         └─ End, or the time is up ──> answer; after an entry without rows if a member needs a receipt
//
// Invariant: a decision is staged only while its operation is coordinating, under the ballot that has admitted the members. Until then the
// operation may end or begin again like any other that has stored nothing, since the driver works on its own copies.
type homes struct {
	tx      *Transactions
	running []*request.HomeBatch // at most one for each slot, and batches whose operations have just ended
}

// homeKey is the key that the HomeOps of a slot wait for. No real key is in its database.
func homeKey(slot object.Slot) locks.KeyID { return locks.KeyID(slot)<<8 | 0xff }

// batchOfHome is Options.Batch for HomeOps. The driver makes the real batch.
func batchOfHome(ops []request.Op) (all request.Op, n int) { return ops[0], len(ops) }

// begin hands an operation whose turn has come to the driver. Its deadline moves for as long as the driver works on it. If a slow batch were
// declined, its members would compete for the hot keys, and so make the next batch slow too.
func (hs *homes) begin(now timing.Time, op *inflight.Op) {
	tx, r, t := hs.tx, op.Req, stateOf(op)
	tx.queue.Take(t.ticket.Keys)
	op.Phase, t.ticket.Granted, t.ballot = inflight.Coordinating, true, tx.leader.proposer.Ballot()
	for member := range r.Each {
		member.Batches = min(member.Batches, mostBatches) + 1
	}
	if !futile(op) {
		tx.waits.renew(now, op)
	}
	tx.waits.watch(now, op)
	b := &request.HomeBatch{
		ID: op.ID, Slot: op.Slot, ReadOnly: r.HomeOp().ReadOnly, ReadLevel: r.ReadLevel, WriteLevel: r.WriteLevel, Until: now + (op.Deadline()-now)/2,
	}
	for member := range r.Each {
		b.Bodies = append(b.Bodies, member.HomeOp().Body)
	}
	hs.running = append(hs.running, b)
	tx.Agenda.Wake(declineAt(op))
	tx.Out.Event(local.Event{Kind: local.EventHome, Batch: b})
}

// mostBatches is how many batches may move the deadline of a request. A failover or a ring change interrupts one or two.
const mostBatches = 3

// futile reports whether a running batch has a member whose batches keep being interrupted. Such a batch does not count as progress. Two
// owners may each have a request for the same home, and each request takes the ballot again until its deadline:
//
//	a begins a batch
//	b takes the ballot and begins a batch. a queues its request again
//	a takes the ballot and begins a batch. b queues its request again
func futile(op *inflight.Op) bool {
	for member := range op.Req.Each {
		if member.Batches > mostBatches {
			return true
		}
	}
	return false
}

// declineAt returns when a batch without a decision is declined. That leaves time for the answer.
func declineAt(op *inflight.Op) timing.Time { return op.Deadline() - op.Req.Allowance/2 }

// find returns the operation of a batch if it is in a phase, and else nil.
func (hs *homes) find(id uint64, in inflight.Phase) *inflight.Op {
	op := hs.tx.ops.Find(id)
	if op == nil || op.Phase != in || !slices.ContainsFunc(hs.running, func(b *request.HomeBatch) bool { return b.ID == id }) {
		return nil
	}
	return op
}

func (hs *homes) remove(id uint64) {
	hs.running = slices.DeleteFunc(hs.running, func(b *request.HomeBatch) bool { return b.ID == id })
}

// setReplies gives the first members their replies, and queues the other members again. Without replies, all members are declined.
func (hs *homes) setReplies(r *request.Call, replies [][]byte) {
	if n := len(replies); n > 0 && n < len(r.Members) {
		for _, member := range r.Members[n:] {
			member.Batches--
		}
		hs.tx.ops.Dissolve(r.Members[n:])
		r.Members = r.Members[:n]
	}
	for member := range r.Each {
		o := member.HomeOp()
		o.Reply = nil
		if len(replies) > 0 {
			o.Reply, replies = replies[0], replies[1:]
		}
	}
}

// sign adds the receipts of a Commit's batch to the decision. It reports whether the decision may be staged.
func (hs *homes) sign(now timing.Time, s *request.SpanStep) bool {
	if s.Batch == 0 {
		return true
	}
	op := hs.find(s.Batch, inflight.Coordinating)
	if op == nil {
		return false
	}
	hs.setReplies(op.Req, s.Replies)
	if err := addReceipts(op.Req, hs.tx, s.Entry); err != nil {
		hs.tx.dispatcher.Drop(now, op, err)
		return false
	}
	op.Phase = inflight.Proposing
	op.Forward.Repeatable = true
	op.Replicate.Stamp, op.Replicate.Ticks = s.Entry.Stamp, int(s.Entry.Last-s.Entry.Stamp.HLC)+1
	return true
}

func (hs *homes) end(now timing.Time, id uint64, replies [][]byte) {
	ops, undecided, decided := hs.tx.ops, hs.find(id, inflight.Coordinating), hs.find(id, inflight.Proposing)
	hs.remove(id)
	if op := cmp.Or(undecided, decided); op != nil {
		stateOf(op).ticket.Served = replies != nil
	}
	switch {
	case undecided != nil:
		hs.setReplies(undecided.Req, replies)
		hs.endUnchanged(now, undecided)
	case decided == nil:
	case replies == nil:
		ops.Timeout(decided)
		ops.Detach(decided)
	default:
		hs.setReplies(decided.Req, replies)
		ops.Answer(decided.Req, nil, 0)
		ops.Detach(decided)
	}
}

// endUnchanged answers an operation that has changed nothing. A repeat needs a receipt even so, or its first try could still run.
func (hs *homes) endUnchanged(now timing.Time, op *inflight.Op) {
	tx := hs.tx
	if !op.Req.NeedsEntry() {
		tx.ops.Answer(op.Req, nil, 0)
		tx.ops.Detach(op)
		return
	}
	hlc, ok := tx.Host.Tick(0, 1)
	if !ok || tx.voter.Paused() {
		tx.dispatcher.Drop(now, op, &request.TimeoutError{Progress: request.NotStarted})
		return
	}
	op.Replicate.Stamp, op.Replicate.Ticks = object.Stamp{HLC: hlc, Node: tx.Opts.ID, Inc: tx.Opts.Inc}, 1
	tx.propose(now, op, nil)
}

// ballotEnded ends the operations whose decisions the next ballot may commit. The other operations begin again.
func (hs *homes) ballotEnded() {
	for _, b := range hs.running {
		if op := hs.find(b.ID, inflight.Proposing); op != nil {
			hs.tx.ops.Timeout(op)
			hs.tx.ops.Detach(op)
		}
	}
	hs.running = nil
}

// tick declines the batches whose deadlines cannot move any further. Their clients' nodes then run the members, each with its own limit on time.
func (hs *homes) tick(now timing.Time) {
	for _, b := range slices.Clone(hs.running) {
		if op := hs.find(b.ID, inflight.Coordinating); op != nil && declineAt(op) <= now {
			hs.end(now, b.ID, nil)
		}
	}
}

func (hs *homes) wake() {
	for _, b := range hs.running {
		if op := hs.find(b.ID, inflight.Coordinating); op != nil {
			hs.tx.Agenda.Wake(declineAt(op))
		}
	}
}
