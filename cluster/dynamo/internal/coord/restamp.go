package coord

import (
	"bytes"
	"math"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/internal/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/internal/local"
	"github.com/rondokv/rondo/cluster/dynamo/internal/timing"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// This file gives a blind write a new stamp when a replica has a newer one. docs/design/replication.md#shadowed-writes has the rules.

// againPause is how long an operation waits for a later one to be stamped above what shadows both.
const againPause = 5 * timing.Millisecond

// shadowed takes the answer of a replica that has stored the rows, but where a greater stamp of another writer shadows what was
// written. The rows that shadow it come with the answer, which is no ack.
//
// A blind write is then restamped above those rows. The write that shadows it may have been acked before it began, by a
// node whose clock is ahead: without a new stamp the blind write would be acked and never seen.
//
// Two kinds of operation are not restamped, and the replica counts as failed. One that has gathered has seen all that a
// quorum had acked, so what shadows it is concurrent. And the writer of what shadows a blind write may have seen that write, if
// it took this node for dead and ran operations on top of it: a new stamp would take those back.
func (co *Coordinator) shadowed(now timing.Time, op *inflight.Op, i int, m *wire.WriteReply) {
	again, err := co.mergeShadow(op, m)
	if err != nil {
		co.Out.Event(local.Event{Kind: local.EventCorrupt, Peer: op.IDs[i], Err: err})
	}
	if !again {
		co.Counted(now, op, op.Fail(i))
		return
	}
	co.restamp(now, op)
}

// mergeShadow takes over the rows that shadow an operation, and reports whether it may be restamped above them.
func (co *Coordinator) mergeShadow(op *inflight.Op, m *wire.WriteReply) (again bool, err error) {
	if op.Req == nil || !op.Blind || op.Phase != inflight.Awaiting || op.Restamp.Times >= co.Opts.Limits.Reissues {
		return false, co.MergeRows(op.Slot, m.Rows)
	}
	above, err := local.KeyStates(nil, op.Reads.Keys, m.Rows)
	if err != nil {
		return false, err
	}
	sent, err := local.KeyStates(nil, op.Reads.Keys, op.Replicate.Sent.Rows)
	if err != nil {
		return false, err
	}
	for i := range above {
		if !co.KeepsSiblings(op.Reads.Keys[i]) && !unseenBy(op, &above[i], &sent[i]) {
			co.Stats.Unclear++
			return false, co.MergeRows(op.Slot, m.Rows)
		}
	}
	if op.Restamp.Above == nil {
		op.Restamp.Above = make([]object.KeyState, len(above))
	}
	for i := range above {
		if _, err := op.Restamp.Above[i].Merge(&above[i]); err != nil {
			return false, err
		}
	}
	return true, nil
}

// unseenBy reports whether those who wrote what shadows the operation in a key had certainly not seen the operation. sent is
// the key as the operation sent it.
func unseenBy(op *inflight.Op, above, sent *object.KeyState) bool {
	m := op.Replicate.Sent
	return above.Unseen(&sent.Row, sent.Elements, m.Stamp, m.Last, op.Restamp.First)
}

// restamp stamps the mutation of a blind operation again, above all that shadows it, and sends the rows again. The operation is
// not evaluated again.
//
// A key that a later operation of this primary has written keeps that operation's value: its client may know that it came
// later. The blind operation then waits for acks of the row as it is.
func (co *Coordinator) restamp(now timing.Time, op *inflight.Op) {
	r := op.Req
	if r == nil || op.Phase != inflight.Awaiting {
		return
	}
	later, ok := co.mergeAbove(op)
	if later != 0 {
		co.awaitLater(now, op, later)
		return
	}
	var hlc object.HLC
	if ok {
		hlc, ok = co.Host.Tick(r.Exec.Latest(), op.Replicate.Ticks)
	}
	if !ok || r.PastLimit(object.Stamp{HLC: hlc}) { // the client's node may have repeated the write above its limit
		co.Counted(now, op, quorum.Lost)
		return
	}
	co.Stats.Reissues++
	op.Replicate.Attempt++
	op.Restamp.Times++
	op.Replicate.Stamp = object.Stamp{HLC: hlc, Node: co.Opts.ID, Inc: co.Opts.Inc}
	keys := r.Exec.View.Keys
	r.Exec.Apply(op.Replicate.Stamp, func(key int) bool { return overtaker(op, key) == 0 && !keys[key].KeepsSiblings })
	send := make([]bool, len(keys))
	for i := range send {
		send[i] = true
	}
	co.ops.Storing = op
	if err := co.ops.Require(op, op.Choice, true); err != nil {
		panic("dynamo: a level that could be met cannot be met: " + err.Error())
	}
	co.storeAndSend(now, op, wire.ReasonClient, send)
}

// mergeAbove reads the operation's keys as they are now, and merges what shadows the operation into them. It returns a later
// operation of this primary that is shadowed too and must be restamped first, 0 for none. ok is false when the operation
// must not be restamped.
func (co *Coordinator) mergeAbove(op *inflight.Op) (later uint64, ok bool) {
	r, reads := op.Req, readsAbove(op)
	r.Steps.Budget = nil // the operation is stored already
	if err := co.LoadView(&r.Exec, &r.Steps, r.Slot, &reads, op.From); err != nil {
		return 0, false
	}
	sent, err := local.KeyStates(nil, op.Reads.Keys, op.Replicate.Sent.Rows)
	if err != nil {
		return 0, false
	}
	keys := r.Exec.View.Keys
	for i := range keys {
		if keys[i].KeepsSiblings {
			continue // it is not restamped
		}
		// Another primary may have run an operation on top of this one, whose rows came here since.
		if overtaker(op, i) == 0 && !unseenBy(op, &keys[i], &sent[i]) {
			co.Stats.Unclear++
			return 0, false
		}
	}
	for i := range keys {
		lost, err := keys[i].Merge(&op.Restamp.Above[i])
		if err != nil {
			co.Out.Event(local.Event{Kind: local.EventCorrupt, Ref: op.Reads.Keys[i], Err: err})
			return 0, false
		}
		co.Conflict(lost, op.Reads.Keys[i])
		if later := overtaker(op, i); later == overtakenUnseen || later != 0 && !co.latestIsOwn(&keys[i]) {
			return later, false
		}
	}
	return 0, true
}

// readsAbove returns what the operation reads and the elements that shadow it: this node may have newer versions of them by now.
func readsAbove(op *inflight.Op) object.ReadSet {
	reads := op.Reads
	reads.Strings = true // the rows are sent whole
	for i := range op.Restamp.Above {
		for _, e := range op.Restamp.Above[i].Elements {
			if !slices.ContainsFunc(reads.Elements, func(r object.ElementRef) bool {
				return r.Key == i && (r.Whole() && !r.Long || bytes.Equal(r.Sub, e.Sub))
			}) {
				reads.Elements = append(reads.Elements[:len(reads.Elements):len(reads.Elements)], object.ElementRef{Key: i, Sub: e.Sub})
			}
		}
	}
	return reads
}

// overtaker returns the later operation of this primary that wrote the operation's key, 0 for none.
func overtaker(op *inflight.Op, key int) uint64 {
	if op.Restamp.Overtaken == nil {
		return 0
	}
	return op.Restamp.Overtaken[key]
}

// overtakenUnseen, in place of an id, is a later operation that was not evaluated on what the earlier one wrote, for what it
// gathered shadowed that. So it does not stand for the earlier one.
const overtakenUnseen = math.MaxUint64

// latestAreOwn returns latestIsOwn by key.
func (co *Coordinator) latestAreOwn(keys []object.KeyState) []bool {
	own := make([]bool, len(keys))
	for i := range keys {
		own[i] = co.latestIsOwn(&keys[i])
	}
	return own
}

// overtake marks the keys that op has written in the earlier blind operations that may still be restamped. own is
// latestAreOwn of the rows that op was evaluated on, nil for a blind one.
func (co *Coordinator) overtake(op *inflight.Op, own []bool) {
	for _, before := range co.ops.Blind {
		if before == op {
			continue
		}
		for i, ref := range before.Reads.Keys {
			key, writes := writesKey(op, before.Slot, ref)
			if !writes {
				continue
			}
			if before.Restamp.Overtaken == nil {
				before.Restamp.Overtaken = make([]uint64, len(before.Reads.Keys))
			}
			if before.Restamp.Overtaken[i] == overtakenUnseen && own != nil {
				continue // an operation that gathers sees no more of it than the one before
			}
			before.Restamp.Overtaken[i] = op.ID
			if key >= 0 && own != nil && !own[key] {
				before.Restamp.Overtaken[i] = overtakenUnseen
			}
		}
	}
}

// writesKey reports whether the evaluated operation writes a key, and the key's index in its own; -1 when it clears the key's
// database.
func writesKey(op *inflight.Op, slot object.Slot, ref object.KeyRef) (key int, writes bool) {
	if op.Reads.Flush.Has(ref.DB) {
		return -1, true
	}
	if slot != op.Slot {
		return -1, false
	}
	for i := range op.Reads.Keys {
		if op.Req.Exec.Wrote(i) && local.SameRef(ref, op.Reads.Keys[i]) {
			return i, true
		}
	}
	return -1, false
}

// latestIsOwn reports whether the latest value or clear of a key was written by this node.
func (co *Coordinator) latestIsOwn(k *object.KeyState) bool {
	value, clear := k.Row.Value.Stamp, object.MaxOf(k.Database, k.Row.Tombstone)
	if value.Before(clear) {
		return clear.Node == co.Opts.ID && (clear.Inc == co.Opts.Inc || clear.Inc == co.Opts.Inc-1) // Stamp.Below lowers Inc
	}
	return value.Node == co.Opts.ID && value.Inc == co.Opts.Inc
}

// awaitLater makes an operation wait until a later one, which has written the same key and is shadowed as well, was stamped
// again. Then this one is sent again, with the rows as they are. If the later one will not be restamped, nothing can be
// promised.
func (co *Coordinator) awaitLater(now timing.Time, op *inflight.Op, id uint64) {
	later := co.ops.Find(id)
	if later == nil || later.Req == nil || !later.Blind || later.Phase != inflight.Awaiting || later.Restamp.Times >= co.Opts.Limits.Reissues {
		co.Counted(now, op, quorum.Lost)
		return
	}
	op.Restamp.Waits, op.Restamp.At = true, now+againPause
	co.Agenda.Wake(op.Restamp.At)
}

// maxFallbackActors is for how many keys of a partition a fallback remembers its actor.
const maxFallbackActors = 1024

// fallbackActors has the last dot that this node has issued for each key that it wrote as a fallback. Hints have no local fields, so without it
// each write would add an actor to the key's context.
type fallbackActors map[fallbackKey]object.Dot

type fallbackKey struct {
	db   uint8
	name string
}

// resume lets keys loaded from hints continue this node's actor, if the hints know its last dot.
func (a fallbackActors) resume(refs []object.KeyRef, keys []object.KeyState) {
	for i, ref := range refs {
		row := &keys[i].Row
		if last, ok := a[fallbackKey{ref.DB, string(ref.Name)}]; ok && row.Siblings != nil && slices.Contains(row.Siblings.Context, last) {
			row.Own = last.Actor
		}
	}
}

// note records the last dot of this node's actor in a row that is about to be sent.
func (a *fallbackActors) note(ref object.KeyRef, row *object.KeyRow) {
	if row.Siblings == nil {
		return
	}
	key := fallbackKey{ref.DB, string(ref.Name)}
	i := slices.IndexFunc(row.Siblings.Context, func(d object.Dot) bool { return d.Actor == row.Own })
	if i < 0 {
		delete(*a, key)
		return
	}
	if _, known := (*a)[key]; *a == nil || !known && len(*a) >= maxFallbackActors {
		*a = fallbackActors{} // a key without an entry starts a new actor, which is always safe
	}
	(*a)[key] = row.Siblings.Context[i]
}
