package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// sendRows sends rows to every replica, or to the fallback that stands in for it, and begins to count the acks. A write-back is
// not sent to replicas that are known to hold the rows.
func (co *coordinator) sendRows(now Time, op *operation, reason wire.Reason, rows []wire.Row, send []bool) {
	co.ops.extend(op, workOfRows(rows).Time())
	m := &wire.Write{
		Header: co.out.header(op.id, op.budget(now)), Slot: op.slot, Reason: reason, Attempt: op.replicate.attempt,
		Tell:  reason == wire.ReasonClient && op.choice.Level.Majority(co.place.least()),
		Stamp: op.replicate.stamp, Last: op.last(), Rows: rows,
	}
	if op.reissue.overtaken != nil {
		// Some of the rows are of later operations: they must show as well.
		m.Stamp = op.reissue.first
	}
	if e := op.committed.entry; e != nil {
		m = writeOf(m.Header, e.Entry)
		co.keepReceipt(m)
	} else if reason == wire.ReasonClient && op.req != nil {
		op.completeWrite(now, co.env, m)
	}
	op.replicate.sent, op.reissue.waits = m, false
	op.replicate.covered = 1 << op.replica(op.self)
	if op.from == fromHints {
		op.replicate.covered = 1<<op.replicas - 1
	}
	op.replicate.deposits, op.replicate.spared = op.replicate.deposits[:0], 0
	client := reason == wire.ReasonClient
	verdict := quorum.Pending
	for i := range op.nodes {
		switch {
		case i == op.self:
			continue
		case i >= op.replicas:
			if client || op.choice.Sloppy {
				co.deposit(now, op, op.standIn[i-op.replicas], op.ids[i])
			}
		case !client && co.holds(op, i, send), op.committed.stored.has(i):
			op.replicate.covered |= 1 << i
			verdict = op.ack(i)
		case op.tally.Failed(i):
			if client && !op.replicate.covered.has(i) && !slices.Contains(op.standIn, i) {
				co.keepHints(op, i)
			}
		case op.committed.offered.has(i):
		case client && co.hints.spares(op.ids[i]) && op.healthySuffice(co.env) && !co.freesSpaceOf(op.ids[i]):
			co.keepHints(op, i)
			op.replicate.spared, op.replicate.sparedTo = op.replicate.spared|1<<i, now+askSickAfter
			co.agenda.wake(op.replicate.sparedTo)
		default:
			co.out.send(op.ids[i], m)
		}
	}
	co.ops.extend(op, co.out.order.delay(m))
	if verdict == quorum.Won {
		co.counted(now, op, verdict)
		return
	}
	co.ownWhenDurable(now, held{op: op.id, stored: true, attempt: op.replicate.attempt})
}

// completeWrite adds what replicas need to know of a client's plain write.
func (op *operation) completeWrite(now Time, en *env, m *wire.Write) {
	m.Receipt, m.Guarded = op.req.receipt(), op.blind && guardOf(en, op) != wire.GuardNone
	m.Frees = !op.req.exec.addsData()
	en.keepReceipt(m)
	if op.blind || en.single {
		return
	}
	weak := !isStrictMajority(op.req.WriteLevel, en.place.most())
	if weak && !op.replicate.countsShown {
		m.Rows = en.out.removals.without(m.Rows)
	}
	// Only pops and overwrites have receipts. An overwrite has its receipt only at QUORUM, where a pop takes the register.
	if m.Receipt != nil && weak {
		en.out.watchRemoval(now, m, op.deadline-now)
	}
}

// holds reports whether node i replied with the rows that the answer shows, of all keys that are sent.
func (co *coordinator) holds(op *operation, i int, send []bool) bool {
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

// counted goes on after an ack or a failure of an operation whose rows were sent.
func (co *coordinator) counted(now Time, op *operation, verdict quorum.Verdict) {
	if op.committed.entry != nil {
		if co.ops.txns.counted(now, op); op.req == nil {
			co.ops.linger(op)
			return
		}
	}
	if op.req != nil && op.phase != queued {
		switch verdict {
		case quorum.Won:
			if op.committed.entry != nil && !op.committed.spread && op.req.spanStep() != nil {
				return // LOCAL_QUORUM is met, but the coordinator counts on a majority
			}
			co.ops.succeed(op, 0)
			return
		case quorum.Lost:
			co.ops.timeout(op)
			co.ops.linger(op)
			return
		}
	}
	co.ops.finishLingering(op)
}

func (co *coordinator) receiveWriteReply(now Time, from object.NodeID, m *wire.WriteReply) {
	op := co.ops.find(m.ID)
	if op == nil || op.replicate.sent == nil {
		return
	}
	i := op.index(from)
	if i < 0 || i == op.self || m.Attempt != op.replicate.attempt {
		return
	}
	if m.Status != wire.StatusEpoch {
		co.out.finishWrite(op.id, from)
	}
	replica := op.replica(i)
	switch m.Status {
	case wire.StatusOK:
		op.replicate.covered |= 1 << replica
		op.dropDeposit(replica)
		co.counted(now, op, op.ack(i))
	case wire.StatusShadowed:
		op.replicate.covered |= 1 << replica
		co.shadowed(now, op, i, m)
	case wire.StatusLocked:
		op.replicate.covered |= 1 << replica
		co.counted(now, op, op.fail(i))
	case wire.StatusEpoch:
		// It says nothing of the rows: they are on their way to it again since this node switched, or will be when it does. One
		// that is behind, and whose driver could not keep them until it is not, gets a hint at the deadline.
		co.out.outdated(from, &m.Header, m.Status)
	default:
		co.missed(now, op, i)
	}
}

// missed counts a node out that refused the rows or is not reachable any more, and sees to a hint.
func (co *coordinator) missed(now Time, op *operation, i int) {
	replica := op.replica(i)
	verdict := op.fail(i)
	if op.replicate.sent.Reason == wire.ReasonClient && !op.replicate.covered.has(replica) {
		if i >= op.replicas || op.hasDeposit(replica) {
			// The fallback failed too.
			op.dropDeposit(replica)
			co.keepHints(op, replica)
		} else {
			co.handOff(now, op, replica)
		}
	}
	co.counted(now, op, verdict)
}
