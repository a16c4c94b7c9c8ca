package coord

import (
	"math/bits"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// This file handles the replicas that lag during a read. It hedges when a replica takes longer than the recent 99th percentile, and repairs
// replicas whose late replies differ. See docs/design/replication.md#a-read.

// leastPatience keeps reads on fast links from asking others for a hiccup.
const leastPatience = timing.Millisecond

// patience is how long a read waits for the replicas that it asked before it asks others.
func (co *Coordinator) patience(slow timing.Time) timing.Time {
	if slow == 0 {
		return co.Opts.Limits.Speculate
	}
	return min(max(slow, leastPatience), co.Opts.Limits.Speculate)
}

// hedge asks the replicas that were left out because one is late, if the budget allows. If not it tries again, and when half
// of its time is gone it asks anyway: it would fail for lack of an answer that others can give.
func (co *Coordinator) hedge(now timing.Time, op *inflight.Op) {
	if op.Gather.Many != 0 && (now < op.Req.PatientUntil || op.Gather.SyncsWith != 0) { // the replicas may have caught up
		op.Gather.Rows = nil // they were not merged, so a transaction must not store its view
		co.readMore(now, op)
		return
	}
	if op.Gather.Many != 0 {
		co.despiteMany(now, op)
		return
	}
	last := op.Gather.AskedAt + (op.Deadline()-op.Gather.AskedAt)/2
	if now < last && !co.Host.Hedge(bits.OnesCount64(uint64(co.unasked(op)))) {
		if !op.Gather.OverBudget {
			op.Gather.OverBudget = true
			co.Stats.OverBudget++
		}
		op.Gather.HedgeAt = min(last, now+co.Opts.Limits.Speculate)
		return
	}
	co.Stats.Speculations++
	co.askRest(op)
}

// HedgeFor asks the replicas that were left out, if a gather waits for a node whose answers are overdue. That needs no budget, since
// later reads avoid the node.
func (co *Coordinator) HedgeFor(op *inflight.Op, late object.NodeID) {
	g := &op.Gather
	if i := op.Index(late); i >= 0 && (g.Asked &^ g.Answered).Has(i) && g.HedgeAt != 0 && g.Many == 0 {
		co.Stats.Speculations++
		co.askRest(op)
	}
}

// While a partition is copied, a read asks its new owners as well: what it shows must be on a majority of them when reads move
// there. A new owner that has not begun to copy needs no rows. It will copy from a majority of the old owners, and one of those
// holds what the read shows, if a majority held it before the copy began. Otherwise the row can be missed. a, b and c are old
// owners, e is a new one:
//
//	a reads, and asks b and e
//	e  replies that it has not begun to copy
//	e  copies from b and c
//	b  stores a write of a that no other node has, and replies that its rows are the same as a's
//	a  shows the write, for a and b are a majority of the old owners. e has copied without it
//
// So that reply of e counts only if e was asked after all the others had replied: it is asked twice.

// notCopied takes the reply of node i that it has not begun to copy.
func (co *Coordinator) notCopied(now timing.Time, op *inflight.Op, i int) {
	op.Gather.Answered |= 1 << i
	op.Gather.NotCopied |= 1 << i
	if op.Phase != inflight.Gathering {
		return
	}
	if op.Gather.Confirming {
		co.looked(now, op, i)
		return
	}
	co.confirm(now, op)
	co.settleMany(now, op)
}

// confirm asks the nodes that have not begun to copy once more, as soon as only their replies are missing for the level.
func (co *Coordinator) confirm(now timing.Time, op *inflight.Op) {
	if op.Gather.NotCopied == 0 || op.Gather.Confirming || op.Phase != inflight.Gathering {
		return
	}
	probe := op.Tally
	for i := range op.Nodes {
		if op.Gather.NotCopied.Has(i) {
			probe.Ack(i)
		}
	}
	if probe.Verdict() != quorum.Won {
		return
	}
	again := op.Gather.NotCopied
	op.Gather.Answered &^= again
	op.Gather.Confirming, op.Gather.NotCopied = true, 0
	m := *op.Gather.Read
	co.askAnew(op, &m, again)
}

// askAnew sends some nodes a question in place of the first one: under another id, so that no answer to the first passes for one to the second.
func (co *Coordinator) askAnew(op *inflight.Op, m *wire.Read, again inflight.NodeSet) {
	co.ops.Renumber(op)
	m.ID = op.ID
	op.Gather.Read = m
	op.Gather.Asked, op.Gather.AskedFirst = op.Gather.Answered, 0
	for i := range op.Nodes {
		if again.Has(i) {
			co.ask(op, i)
		}
	}
}

// An operation that reads a run of elements, such as a pop, asks for the first few that live. Where replicas differ the coordinator merges their
// rows of the range into its own. Too few may live then, or other operations have removed some meanwhile: the operation sees that and wants to
// read more, and begins again.

// fixRuns makes the operation read, from now on, the ranges that its runs turned out to be: the same are asked of others.
func fixRuns(op *inflight.Op, keys []object.KeyState) {
	some := false
	for _, e := range op.Reads.Elements {
		if some = some || e.Sample != nil; e.Run != nil {
			some, op.Gather.Takes = true, max(op.Gather.Takes, min(e.Run.Most, inflight.MaxSpare), 1)
		}
	}
	if some {
		rows.FixRuns(&op.Reads, keys)
	}
}

// cameLate reports whether a run has a live element that was stored here after the replicas were asked, though it is older than the question.
// They may have removed it before without saying so.
func cameLate(op *inflight.Op) (late bool) {
	keys := op.Req.Exec.View.Keys
	var byKey [][]object.ElementRef // only for many keys, each of which would search all elements
	if len(keys) > request.FewKeys {
		byKey = make([][]object.ElementRef, len(keys))
		for _, e := range op.Reads.Elements {
			if len(keys[e.Key].Runs) > 0 {
				byKey[e.Key] = append(byKey[e.Key], e)
			}
		}
	}
	reads := op.Reads
	for key := 0; key < len(keys) && !late; key++ {
		if len(keys[key].Runs) == 0 {
			continue
		}
		if byKey != nil {
			reads.Elements = byKey[key]
		}
		rows.Unconfirmed(&reads, key, &keys[key], func(e *object.ElementState) bool {
			late = e.Row.Stamp.HLC <= op.Gather.Read.HLC && !wasTold(op, key, e.Sub)
			return !late
		})
	}
	return late
}

// wasTold reports whether another node has sent a version of an element.
func wasTold(op *inflight.Op, key int, sub []byte) bool {
	if op.Gather.Rows == nil {
		return false
	}
	_, told := op.Gather.Rows[key].FindElement(sub)
	return told
}

// readMore begins an operation again that has to see more.
func (co *Coordinator) readMore(now timing.Time, op *inflight.Op) {
	if now >= op.Deadline() && !co.ops.WaitsForBusy(now, op) {
		co.Expire(now, op)
		return
	}
	compareAllIfBehind(op)
	op.Role.ReadMore(now, op)
}

// repairLate compares what a replica replied after the client was answered. If its rows differ from this node's, both take over
// what they lack. states are the rows in the reply, nil when they are the same as this node's were.
func (co *Coordinator) repairLate(op *inflight.Op, i int, states []object.KeyState) {
	if op.Phase != inflight.Lingering || op.Replicate.Sent != nil {
		return // all replicas are being sent the rows
	}
	defer co.ops.FinishLingering(op)
	g := &op.Gather
	keys := len(g.Read.Keys)
	answered, its := g.Digests[op.Self*keys:][:keys], g.Digests[i*keys:][:keys]
	if len(g.Final) > 0 {
		answered = g.Final
	}
	if slices.Equal(its, answered) || i >= op.Replicas || op.From == local.FromHints {
		return // hints are delivered by themselves
	}
	rows := co.mergeLate(op, i, its, states)
	if len(rows) == 0 {
		return
	}
	co.Stats.Repairs++
	co.Out.Send(op.IDs[i], &wire.Write{
		Header: co.Out.Header(op.ID, 0), Slot: op.Slot, Reason: wire.ReasonRepair, Rows: rows,
	})
}

// mergeLate merges the rows that replica i replied with into this node's, and returns the rows that the replica lacks. its are
// the digests of the replica's rows.
func (co *Coordinator) mergeLate(op *inflight.Op, i int, its []uint64, states []object.KeyState) (lacks []wire.Row) {
	reads := local.ReadSetOf(op.Gather.Read)
	x := &co.Local
	defer x.Release()
	if err := co.LoadView(x, &co.Bufs, op.Slot, &reads, local.FromData); err != nil {
		co.Out.Event(local.Event{Kind: local.EventCorrupt, Ref: local.FirstKey(op.Gather.Read), Err: err})
		return nil
	}
	for j, ref := range reads.Keys {
		k := &x.View.Keys[j]
		if k.Digest(co.Opts.Secret) == its[j] {
			continue
		}
		if states != nil {
			if ask := &op.Gather.Read.Keys[j]; (ask.Whole || states[j].Scope == object.ScopeCount) && co.needsSync(k, op.Slot, ask) {
				continue // nobody waits, so that is left to hints and repair
			}
			if err := co.Store.Key(k, op.Slot, ref).LoadForMerge(&co.Bufs, &op.Gather.Read.Keys[j], &states[j]); err != nil {
				co.Out.Event(local.Event{Kind: local.EventCorrupt, Ref: ref, Err: err})
				continue
			}
			lost, err := k.Merge(&states[j])
			if err != nil {
				co.Out.Event(local.Event{Kind: local.EventCorrupt, Peer: op.IDs[i], Ref: ref, Err: err})
				continue
			}
			co.Conflict(lost, ref)
		}
		if object.Paged(k) && !op.Gather.Read.Keys[j].Count {
			continue // some pages must not spread without the others: see eval.raiseForPages
		}
		co.PutDatabase(ref.DB, k.Database)
		co.Store.Key(k, op.Slot, ref).Put(rows.Write{Scratch: &co.Bufs, Index: j}, nil)
		if k.Digest(co.Opts.Secret) == its[j] {
			continue // the replica was ahead
		}
		lacks = appendRepair(lacks, op, co.Env, i, j)
	}
	return lacks
}
