package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// homes runs the HomeOps of a partition. The HomeOps of one slot wait for one key of the lock queue, so they run batch after batch:
//
//	queued ──> coordinating ─┬─ the driver's Commit stages the decision, with the receipts ──> proposing ── End ──> answer
//	                         └─ End, or the time is up ──> answer; after an entry without rows if a member needs a receipt
//
// Invariant: a decision is staged only while its operation is coordinating, under the ballot that has admitted the members. Until then the
// operation may end or begin again like any other that has stored nothing, since the driver works on its own copies.
type homes struct {
	tx      *transactions
	running []*homeBatch // at most one for each slot, and batches whose operations have just ended
}

// homeKey is the key that the HomeOps of a slot wait for. No real key is in its database.
func homeKey(slot object.Slot) keyID { return keyID(slot)<<8 | 0xff }

// batchOfHome is Options.Batch for HomeOps. The driver makes the real batch.
func batchOfHome(ops []Op) (all Op, n int) { return ops[0], len(ops) }

// begin hands an operation whose turn has come to the driver. It leaves half of the time for the answer, and for the operations behind it.
func (hs *homes) begin(now Time, op *operation) {
	tx, r := hs.tx, op.req
	tx.queue.take(op.txn.ticket.keys)
	op.phase, op.txn.ticket.granted, op.txn.ballot = coordinating, true, tx.leader.proposer.Ballot()
	b := &homeBatch{
		ID: op.id, Slot: op.slot, ReadOnly: r.homeOp().ReadOnly, ReadLevel: r.ReadLevel, WriteLevel: r.WriteLevel, Until: now + (op.deadline-now)/2,
	}
	for member := range r.each {
		b.Bodies = append(b.Bodies, member.homeOp().Body)
	}
	hs.running = append(hs.running, b)
	tx.agenda.wake(b.Until)
	tx.out.event(localEvent{Kind: EventHome, Batch: b})
}

// find returns the operation of a batch if it is in a phase, and else nil.
func (hs *homes) find(id uint64, in phase) *operation {
	op := hs.tx.ops.find(id)
	if op == nil || op.phase != in || !slices.ContainsFunc(hs.running, func(b *homeBatch) bool { return b.ID == id }) {
		return nil
	}
	return op
}

func (hs *homes) remove(id uint64) {
	hs.running = slices.DeleteFunc(hs.running, func(b *homeBatch) bool { return b.ID == id })
}

// setReplies gives the first members their replies, and queues the other members again. Without replies, all members are declined.
func (hs *homes) setReplies(r *call, replies [][]byte) {
	if n := len(replies); n > 0 && n < len(r.members) {
		hs.tx.ops.dissolve(r.members[n:])
		r.members = r.members[:n]
	}
	for member := range r.each {
		o := member.homeOp()
		o.Reply = nil
		if len(replies) > 0 {
			o.Reply, replies = replies[0], replies[1:]
		}
	}
}

// sign adds the receipts of a Commit's batch to the decision. It reports whether the decision may be staged.
func (hs *homes) sign(now Time, s *SpanStep) bool {
	if s.Batch == 0 {
		return true
	}
	op := hs.find(s.Batch, coordinating)
	if op == nil {
		return false
	}
	hs.setReplies(op.req, s.Replies)
	if err := op.req.addReceipts(hs.tx, s.Entry); err != nil {
		hs.tx.co.drop(now, op, err)
		return false
	}
	op.phase, op.forward.ring, op.forward.repeatable = proposing, hs.tx.place.ring, hs.tx.repeatable()
	op.replicate.stamp, op.replicate.ticks = s.Entry.Stamp, int(s.Entry.Last-s.Entry.Stamp.HLC)+1
	return true
}

// End is the step that follows the driver's work on the batch. replies has the replies of the first members, and is nil after any
// error. REQUIRES: if the batch was committed, these are the members of its Commit.
func (b *HomeBatch) End(p *Partition, now Time, replies [][]byte) {
	p.beginStep()
	p.coord.transactions().endHome(now, b.ID, replies)
	p.doWork(now)
}

func (hs *homes) end(now Time, id uint64, replies [][]byte) {
	ops, undecided, decided := hs.tx.ops, hs.find(id, coordinating), hs.find(id, proposing)
	hs.remove(id)
	switch {
	case undecided != nil:
		hs.setReplies(undecided.req, replies)
		hs.endUnchanged(now, undecided)
	case decided == nil:
	case replies == nil:
		ops.timeout(decided)
		ops.detach(decided)
	default:
		hs.setReplies(decided.req, replies)
		ops.answer(decided.req, nil, 0)
		ops.detach(decided)
	}
}

// endUnchanged answers an operation that has changed nothing. A repeat needs a receipt even so, or its first try could still run.
func (hs *homes) endUnchanged(now Time, op *operation) {
	tx := hs.tx
	if !op.req.needsEntry() {
		tx.ops.answer(op.req, nil, 0)
		tx.ops.detach(op)
		return
	}
	hlc, ok := tx.host.Tick(0, 1)
	if !ok || tx.voter.paused() {
		tx.co.drop(now, op, &TimeoutError{Progress: NotStarted})
		return
	}
	op.replicate.stamp, op.replicate.ticks = object.Stamp{HLC: hlc, Node: tx.opts.ID, Inc: tx.opts.Inc}, 1
	tx.propose(now, op, nil)
}

// ballotEnded ends the operations whose decisions the next ballot may commit. The other operations begin again.
func (hs *homes) ballotEnded() {
	for _, b := range hs.running {
		if op := hs.find(b.ID, proposing); op != nil {
			hs.tx.ops.timeout(op)
			hs.tx.ops.detach(op)
		}
	}
	hs.running = nil
}

// tick declines the batches that take too long. Their clients' nodes then run the members, each with its own limit on time.
func (hs *homes) tick(now Time) {
	for _, b := range slices.Clone(hs.running) {
		if b.Until <= now && hs.find(b.ID, proposing) == nil {
			hs.end(now, b.ID, nil)
		}
	}
}

func (hs *homes) wake() {
	for _, b := range hs.running {
		if hs.find(b.ID, coordinating) != nil {
			hs.tx.agenda.wake(b.Until)
		}
	}
}

// rivalOf returns wire.StepReply.Rival for the keys of a lock. It leaves out conflicts that the coordinator sees by itself.
func (hs *holds) rivalOf(s *SpanStep, keys []keyID) (rival wire.Home) {
	for _, k := range keys {
		if h := hs.owners[k]; h != nil && (h.id.Node != s.ID.Node || h.home != s.Home) {
			rival = rival.Min(h.home).Min(wire.HomeAt(h.slot))
		}
	}
	return rival
}

// HomeBatch is the HomeOps that the driver is to run as one transaction. The driver calls End afterwards.
type HomeBatch homeBatch
