package dynamo

import (
	"bytes"
	"math"
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// againPause is how long an operation waits for a later one to be stamped above what shadows both.
const againPause = 5 * Millisecond

// shadowed takes the answer of a replica that has stored the rows, but where a greater stamp of another writer shadows what was
// written. The rows that shadow it come with the answer, which is no ack.
//
// A blind write is then stamped again above those rows. The write that shadows it may have been acked before it began, by a
// node whose clock is ahead: without a new stamp the blind write would be acked and never seen.
//
// Two kinds of operation are not stamped again, and the replica counts as failed. One that has gathered has seen all that a
// quorum had acked, so what shadows it is concurrent. And the writer of what shadows a blind write may have seen that write, if
// it took this node for dead and ran operations on top of it: a new stamp would take those back.
func (co *coordinator) shadowed(now Time, op *operation, i int, m *wire.WriteReply) {
	again, err := co.mergeShadow(op, m)
	if err != nil {
		co.out.event(localEvent{Kind: EventCorrupt, Peer: op.ids[i], Err: err})
	}
	if !again {
		co.counted(now, op, op.fail(i))
		return
	}
	co.reissue(now, op)
}

// mergeShadow takes over the rows that shadow an operation, and reports whether it may be stamped again above them.
func (co *coordinator) mergeShadow(op *operation, m *wire.WriteReply) (again bool, err error) {
	if op.req == nil || !op.blind || op.phase != awaiting || op.reissue.times >= co.opts.Limits.Reissues {
		return false, co.mergeRows(op.slot, m.Rows)
	}
	above, err := keyStates(nil, op.reads.Keys, m.Rows)
	if err != nil {
		return false, err
	}
	sent, err := keyStates(nil, op.reads.Keys, op.replicate.sent.Rows)
	if err != nil {
		return false, err
	}
	for i := range above {
		if !co.keepsSiblings(op.reads.Keys[i]) && !op.unseenBy(&above[i], &sent[i]) {
			co.stats.Unclear++
			return false, co.mergeRows(op.slot, m.Rows)
		}
	}
	if op.reissue.above == nil {
		op.reissue.above = make([]object.KeyState, len(above))
	}
	for i := range above {
		if _, err := op.reissue.above[i].Merge(&above[i]); err != nil {
			return false, err
		}
	}
	return true, nil
}

// unseenBy reports whether those who wrote what shadows the operation in a key had certainly not seen the operation. sent is
// the key as the operation sent it.
func (op *operation) unseenBy(above, sent *object.KeyState) bool {
	m := op.replicate.sent
	return above.Unseen(&sent.Row, sent.Elements, m.Stamp, m.Last, op.reissue.first)
}

// reissue stamps the mutation of a blind operation again, above all that shadows it, and sends the rows again. The operation is
// not evaluated again.
//
// A key that a later operation of this primary has written keeps that operation's value: its client may know that it came
// later. The blind operation then waits for acks of the row as it is.
func (co *coordinator) reissue(now Time, op *operation) {
	r := op.req
	if r == nil || op.phase != awaiting {
		return
	}
	later, ok := co.mergeAbove(op)
	if later != 0 {
		co.awaitLater(now, op, later)
		return
	}
	var hlc object.HLC
	if ok {
		hlc, ok = co.host.Tick(r.exec.latest(), op.replicate.ticks)
	}
	if !ok {
		co.counted(now, op, quorum.Lost)
		return
	}
	co.stats.Reissues++
	op.replicate.attempt++
	op.reissue.times++
	op.replicate.stamp = object.Stamp{HLC: hlc, Node: co.opts.ID, Inc: co.opts.Inc}
	keys := r.exec.View.Keys
	r.exec.apply(op.replicate.stamp, func(key int) bool { return op.overtaker(key) == 0 && !keys[key].KeepsSiblings })
	send := make([]bool, len(keys))
	for i := range send {
		send[i] = true
	}
	co.ops.storing = op
	if err := co.ops.require(op, op.choice, true); err != nil {
		panic("dynamo: a level that could be met cannot be met: " + err.Error())
	}
	rows := co.storeView(op, keys, send)
	co.sendRows(now, op, wire.ReasonClient, rows, send)
}

// mergeAbove reads the operation's keys as they are now, and merges what shadows the operation into them. It returns a later
// operation of this primary that is shadowed too and must be stamped again first, 0 for none. ok is false when the operation
// must not be stamped again.
func (co *coordinator) mergeAbove(op *operation) (later uint64, ok bool) {
	r, reads := op.req, op.readsAbove()
	r.steps.Budget = nil // the operation is stored already
	if err := co.loadView(&r.exec, &r.steps, r.Slot, &reads, op.from); err != nil {
		return 0, false
	}
	sent, err := keyStates(nil, op.reads.Keys, op.replicate.sent.Rows)
	if err != nil {
		return 0, false
	}
	keys := r.exec.View.Keys
	for i := range keys {
		if keys[i].KeepsSiblings {
			continue // it is not stamped again
		}
		// Another primary may have run an operation on top of this one, whose rows came here since.
		if op.overtaker(i) == 0 && !op.unseenBy(&keys[i], &sent[i]) {
			co.stats.Unclear++
			return 0, false
		}
	}
	for i := range keys {
		lost, err := keys[i].Merge(&op.reissue.above[i])
		if err != nil {
			co.out.event(localEvent{Kind: EventCorrupt, Ref: op.reads.Keys[i], Err: err})
			return 0, false
		}
		co.conflict(lost, op.reads.Keys[i])
		if later := op.overtaker(i); later == overtakenUnseen || later != 0 && !co.latestIsOwn(&keys[i]) {
			return later, false
		}
	}
	return 0, true
}

// readsAbove returns what the operation reads and the elements that shadow it: this node may have newer versions of them by now.
func (op *operation) readsAbove() object.ReadSet {
	reads := op.reads
	for i := range op.reissue.above {
		for _, e := range op.reissue.above[i].Elements {
			if !slices.ContainsFunc(reads.Elements, func(r object.ElementRef) bool {
				return r.Key == i && (r.Whole() || bytes.Equal(r.Sub, e.Sub))
			}) {
				reads.Elements = append(reads.Elements[:len(reads.Elements):len(reads.Elements)], object.ElementRef{Key: i, Sub: e.Sub})
			}
		}
	}
	return reads
}

// overtaker returns the later operation of this primary that wrote the operation's key, 0 for none.
func (op *operation) overtaker(key int) uint64 {
	if op.reissue.overtaken == nil {
		return 0
	}
	return op.reissue.overtaken[key]
}

// overtakenUnseen, in place of an id, is a later operation that was not evaluated on what the earlier one wrote, for what it
// gathered shadowed that. So it does not stand for the earlier one.
const overtakenUnseen = math.MaxUint64

// latestAreOwn returns latestIsOwn by key.
func (co *coordinator) latestAreOwn(keys []object.KeyState) []bool {
	own := make([]bool, len(keys))
	for i := range keys {
		own[i] = co.latestIsOwn(&keys[i])
	}
	return own
}

// overtake marks the keys that op has written in the earlier blind operations that may still be stamped again. own is
// latestAreOwn of the rows that op was evaluated on, nil for a blind one.
func (co *coordinator) overtake(op *operation, own []bool) {
	for _, before := range co.ops.blind {
		if before == op {
			continue
		}
		for i, ref := range before.reads.Keys {
			key, writes := op.writes(before.slot, ref)
			if !writes {
				continue
			}
			if before.reissue.overtaken == nil {
				before.reissue.overtaken = make([]uint64, len(before.reads.Keys))
			}
			if before.reissue.overtaken[i] == overtakenUnseen && own != nil {
				continue // an operation that gathers sees no more of it than the one before
			}
			before.reissue.overtaken[i] = op.id
			if key >= 0 && own != nil && !own[key] {
				before.reissue.overtaken[i] = overtakenUnseen
			}
		}
	}
}

// writes reports whether the evaluated operation writes a key, and the key's index in its own; -1 when it clears the key's
// database.
func (op *operation) writes(slot object.Slot, ref object.KeyRef) (key int, writes bool) {
	if op.reads.Flush.Has(ref.DB) {
		return -1, true
	}
	if slot != op.slot {
		return -1, false
	}
	for i := range op.reads.Keys {
		if op.req.exec.wrote(i) && sameRef(ref, op.reads.Keys[i]) {
			return i, true
		}
	}
	return -1, false
}

// latestIsOwn reports whether the latest value or clear of a key was written by this node.
func (co *coordinator) latestIsOwn(k *object.KeyState) bool {
	value, clear := k.Row.Value.Stamp, object.MaxOf(k.Database, k.Row.Tombstone)
	if value.Before(clear) {
		return clear.Node == co.opts.ID && (clear.Inc == co.opts.Inc || clear.Inc == co.opts.Inc-1) // Stamp.Below lowers Inc
	}
	return value.Node == co.opts.ID && value.Inc == co.opts.Inc
}

// awaitLater makes an operation wait until a later one, which has written the same key and is shadowed as well, was stamped
// again. Then this one is sent again, with the rows as they are. If the later one will not be stamped again, nothing can be
// promised.
func (co *coordinator) awaitLater(now Time, op *operation, id uint64) {
	later := co.ops.find(id)
	if later == nil || later.req == nil || !later.blind || later.phase != awaiting || later.reissue.times >= co.opts.Limits.Reissues {
		co.counted(now, op, quorum.Lost)
		return
	}
	op.reissue.waits, op.reissue.at = true, now+againPause
	co.agenda.wake(op.reissue.at)
}
