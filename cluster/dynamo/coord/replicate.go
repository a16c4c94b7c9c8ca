package coord

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// storeAndSend stores the view, and sends its rows. A write-back is not sent to replicas that are known to hold the rows.
func (co *Coordinator) storeAndSend(now timing.Time, op *inflight.Op, reason wire.Reason, send []bool) {
	m := &wire.Write{
		Slot: op.Slot, Reason: reason,
		Tell:  reason == wire.ReasonClient && !op.Blind && op.Choice.Level.Majority(co.Place.Least()),
		Stamp: op.Replicate.Stamp, Last: op.Last(), Record: op.Req.Exec.Record,
	}
	co.Opts.Outbox.Replicating(m.Record)
	co.storeView(op, op.Req.Exec.View.Keys, send, m)
	co.ops.List(op)
	op.Phase = inflight.Awaiting
	co.ops.Extend(op, timing.WorkOfRows(m.Rows).Time())
	m.Header = co.Out.Header(op.ID, op.Budget(now))
	var skip Skip
	if reason == wire.ReasonClient {
		completeWrite(op, now, co.Env, m)
	} else {
		skip.Stored = holders(op, send)
	}
	co.Send(now, op, m, skip)
}

// Skip names the replicas that need no Write.
type Skip struct {
	Stored  inflight.NodeSet // they have the rows, which counts as an ack
	Offered inflight.NodeSet // another message brings them the rows
}

// Send sends a Write to every replica, or to the fallback that stands in for it, and begins to count the acks.
// REQUIRES: the operation is listed, and its tally is started.
func (co *Coordinator) Send(now timing.Time, op *inflight.Op, m *wire.Write, skip Skip) {
	op.Replicate.Sent = m
	op.Replicate.Covered = 1 << op.Replica(op.Self)
	if op.From == local.FromHints {
		op.Replicate.Covered = 1<<op.Replicas - 1
	}
	op.Replicate.Deposits, op.Replicate.Spared = op.Replicate.Deposits[:0], 0
	op.Replicate.Renewed = 0
	client := m.Reason == wire.ReasonClient
	verdict := quorum.Pending
	for i := range op.Nodes {
		switch {
		case i == op.Self:
			continue
		case i >= op.Replicas:
			if client || op.Choice.Sloppy {
				co.deposit(now, op, op.StandIn[i-op.Replicas], op.IDs[i])
			}
		case skip.Stored.Has(i):
			op.Replicate.Covered |= 1 << i
			verdict = op.Ack(i)
		case op.Tally.Failed(i):
			if client && !op.Replicate.Covered.Has(i) && !slices.Contains(op.StandIn, i) {
				co.keepHints(op, i)
			}
		case skip.Offered.Has(i):
		case client && co.hints.Spares(op.IDs[i]) && healthySuffice(op, co.Env) && !co.FreesSpaceOf(op.IDs[i]):
			co.keepHints(op, i)
			op.Replicate.Spared, op.Replicate.SparedTo = op.Replicate.Spared|1<<i, now+askSickAfter
			co.Agenda.Wake(op.Replicate.SparedTo)
		default:
			co.Out.Send(op.IDs[i], m)
		}
	}
	co.ops.Extend(op, co.Out.Order.Delay(m))
	if verdict == quorum.Won {
		co.Counted(now, op, verdict)
		return
	}
	co.ownWhenDurable(now, local.Held{Op: op.ID, Stored: true})
}

// completeWrite adds what replicas need to know of a client's plain write.
func completeWrite(op *inflight.Op, now timing.Time, en *local.Env, m *wire.Write) {
	m.Receipt, m.Permitted = op.Req.Receipt(), en.Place.NeedsPermission(op.Req)
	m.Frees = !op.Req.Exec.AddsData()
	en.KeepReceipt(m)
	if op.Blind || en.Single {
		return
	}
	weak := !request.IsStrictMajority(op.Req.WriteLevel, en.Place.Most())
	if weak && !op.Replicate.CountsShown {
		m.Rows = en.Out.Removals.Without(m.Rows)
	}
	if m.Receipt != nil { // a plain write with a receipt is a pop
		en.Out.WatchRemoval(now, m, op.Deadline()-now)
	}
}

// holders returns the nodes that replied with the rows that the answer shows, of all keys that are sent.
func holders(op *inflight.Op, send []bool) inflight.NodeSet {
	g := &op.Gather
	if g.ExpiredSince {
		return 0
	}
	nodes, k := g.Answered&^g.NotCopied, len(g.Final)
	for i := range op.Replicas {
		for j, d := range g.Final {
			if send[j] && g.Digests[i*k+j] != d {
				nodes &^= 1 << i
			}
		}
	}
	return nodes
}

// Counted goes on after an ack or a failure of an operation whose rows were sent.
func (co *Coordinator) Counted(now timing.Time, op *inflight.Op, verdict quorum.Verdict) {
	if record := op.Record(); record != nil && local.Majority(op.Nodes, op.Tally.Acked) {
		co.Opts.Outbox.Replicated(record)
	}
	if op.Watcher != nil {
		waits := op.Watcher.Counted(now, op)
		if op.Req == nil {
			co.ops.Linger(op)
			return
		}
		if waits && verdict == quorum.Won {
			return
		}
	}
	if op.Req != nil && op.Phase != inflight.Queued {
		switch verdict {
		case quorum.Won:
			co.ops.Succeed(op, 0)
			return
		case quorum.Lost:
			co.ops.Timeout(op)
			co.ops.Linger(op)
			return
		}
	}
	co.ops.FinishLingering(op)
}

// ReceiveWriteReply takes a node's reply to the rows of an operation.
func (co *Coordinator) ReceiveWriteReply(now timing.Time, from object.NodeID, m *wire.WriteReply) {
	op := co.ops.Find(m.ID)
	if op == nil || op.Replicate.Sent == nil {
		return
	}
	i := op.Index(from)
	if i < 0 || i == op.Self {
		return
	}
	if m.Status == wire.StatusExpired && mayRenew(op, i) {
		co.renew(now, op, i)
		return
	}
	if m.Status != wire.StatusEpoch {
		co.Out.FinishWrite(op.ID, from)
	}
	if op.Phase == inflight.Offering {
		co.receiveVerdict(now, op, i, m)
		return
	}
	replica := op.Replica(i)
	switch m.Status {
	case wire.StatusOK:
		op.Replicate.Covered |= 1 << replica
		op.DropDeposit(replica)
		co.Counted(now, op, op.Ack(i))
	case wire.StatusLocked:
		op.Role.Locked(now, op)
		if op.Tentative.Try.Born != 0 { // it has refused the offer, which the other follower has taken
			co.Out.Send(from, op.Replicate.Sent)
			return
		}
		fallthrough
	case wire.StatusShadowed: // the write has gathered, so the change that shadows it is concurrent
		if err := co.MergeRows(op.Slot, m.Rows); err != nil {
			co.Out.Event(local.Event{Kind: local.EventCorrupt, Peer: from, Err: err})
		}
		op.Replicate.Covered |= 1 << replica
		co.Counted(now, op, op.Fail(i))
	case wire.StatusEpoch:
		// It says nothing of the rows: they are on their way to it again since this node switched, or will be when it does. One
		// that is behind, and whose driver could not keep them until it is not, gets a hint at the deadline.
		co.Out.Outdated(from, &m.Header, m.Status)
	default:
		co.missed(now, op, i)
	}
}

// mayRenew reports whether a replica gets the rows again after it has refused them as outdated. A guard or a fence judges a write by its
// sending time, so the time of such a write must not change.
func mayRenew(op *inflight.Op, i int) bool {
	m := op.Replicate.Sent
	return op.Phase == inflight.Awaiting && i < op.Replicas && !m.Guarded && !m.Permitted && !op.Replicate.Renewed.Has(i)
}

// renew sends the rows with a later sending time, after a repair round has overtaken a slow message. That is safe: the round has waited for
// all operations that could have older rows.
func (co *Coordinator) renew(now timing.Time, op *inflight.Op, i int) {
	m := *op.Replicate.Sent
	co.ops.Extend(op, timing.WorkOfRows(m.Rows).Time())
	m.Header = co.Out.Header(op.ID, op.Budget(now))
	op.Replicate.Renewed |= 1 << i
	co.Out.Send(op.IDs[i], &m)
}

// missed counts a node out that refused the rows or is not reachable any more, and sees to a hint.
func (co *Coordinator) missed(now timing.Time, op *inflight.Op, i int) {
	replica := op.Replica(i)
	verdict := op.Fail(i)
	if op.Replicate.Sent.Reason == wire.ReasonClient && !op.Replicate.Covered.Has(replica) {
		if i >= op.Replicas || op.HasDeposit(replica) {
			// The fallback failed too.
			op.DropDeposit(replica)
			co.keepHints(op, replica)
		} else {
			co.handOff(now, op, replica)
		}
	}
	co.Counted(now, op, verdict)
}

// The coordinator's side of hints: a replica that misses a write gets it later from a fallback, or from this node.

// deposit sends the operation's rows to a fallback, which keeps them for a replica.
func (co *Coordinator) deposit(now timing.Time, op *inflight.Op, replica int, node object.NodeID) {
	m := *op.Replicate.Sent
	m.For = op.IDs[replica]
	m.Acks = op.Req != nil && op.Tally.Counts(op.Index(node))
	co.Out.Send(node, &m)
	due := now + co.Opts.Limits.HintTimeout + timing.WorkOf(&m).Time()
	op.Replicate.Deposits = append(op.Replicate.Deposits, inflight.Deposit{Replica: replica, Node: node, Due: due})
	co.Agenda.Wake(due)
}

// handOff sees to a hint for a replica that did not take the rows.
func (co *Coordinator) handOff(now timing.Time, op *inflight.Op, replica int) {
	it := co.Place.Ring.Fallbacks(co.Place.Number)
	id, ok := co.NextFallback(&it, op)
	if !ok {
		co.keepHints(op, replica)
		return
	}
	co.addFallback(op, id, replica)
	co.deposit(now, op, replica, id)
}

// keepHints keeps the rows that an operation sent here for a replica, within the bounds: no ack counts them.
func (co *Coordinator) keepHints(op *inflight.Op, replica int) {
	op.Replicate.Covered |= 1 << replica
	target := op.IDs[replica]
	if !co.hints.Accepts(target, op.Replicate.Sent) {
		co.hints.Drop(target, op.Replicate.Sent)
		return
	}
	if err := co.hints.Merge(target, op.Replicate.Sent); err != nil {
		co.Out.Event(local.Event{Kind: local.EventCorrupt, Peer: target, Err: err})
	}
}

// keepCounted keeps the rows of an operation that this node coordinates as a fallback for all replicas: its own ack counts
// them.
func (co *Coordinator) keepCounted(op *inflight.Op, rows []wire.Row) {
	m := &wire.Write{Slot: op.Slot, Stamp: op.Replicate.Stamp, Rows: rows}
	for _, id := range co.Place.IDs {
		if err := co.hints.Merge(id, m); err != nil {
			co.Out.Event(local.Event{Kind: local.EventCorrupt, Peer: id, Err: err})
		}
	}
}

// A sick owner is alive, and counts toward every level. It is only chosen last, and some messages to it are put off. To the rest of the
// protocol that is a change of the primary and a slow link, so safety does not depend on any rule here. See docs/design/network.md#sick-nodes.

// askSickAfter is how long an operation waits for the healthy owners before it turns to the sick ones.
const askSickAfter = 50 * timing.Millisecond

// healthySuffice reports whether the acks of the healthy replicas would answer the operation.
func healthySuffice(op *inflight.Op, en *local.Env) bool {
	written, shown := op.Tally, op.Replicate.Shown
	for i, id := range op.IDs[:op.Replicas] {
		if en.Healthy(id) {
			written.Ack(i)
			shown.Ack(i)
		}
	}
	return op.Verdict(written.Verdict(), shown.Verdict()) == quorum.Won
}

// sendToSpared sends the rows after all to the replicas that got only a hint, because a healthy replica is late or has failed.
func sendToSpared(op *inflight.Op, en *local.Env) {
	r := &op.Replicate
	for i, id := range op.IDs {
		if r.Spared.Has(i) && op.Phase == inflight.Awaiting {
			en.Out.Send(id, r.Sent)
		}
	}
	r.Spared = 0
}
