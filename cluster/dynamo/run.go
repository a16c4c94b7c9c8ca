package dynamo

import (
	"bytes"
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// An operation that reads a run of elements, such as a pop, asks for the first few that live. Where replicas differ the coordinator merges their
// rows of the range into its own. Too few may live then, or other operations have removed some meanwhile: the operation sees that and wants to
// read more, and begins again.

// errReadMore says that an operation has to see more than it has read: see object.Mutation.ReadMore.
var errReadMore = errors.New("dynamo: the operation reads more")

// spare returns how many elements of a key an operation reads beyond those that it asks for: others that read a run of it are under way, and may
// remove as many before it runs.
func (t *table) spare(ref object.KeyRef) (n int) {
	latest := t.entries[max(len(t.entries)-maxLooked, 0):]
	for i := range latest {
		if op := latest[i].op; op != nil && op.phase == gathering && op.write && n < maxSpare && op.takesFrom(ref) {
			n += op.gather.takes
		}
	}
	return min(n, maxSpare)
}

// maxSpare bounds them, and maxLooked how many operations are looked at: most that have begun before are past it.
const maxSpare, maxLooked = 1024, 512

// takesFrom reports whether the operation reads a run of a key.
func (op *operation) takesFrom(ref object.KeyRef) bool {
	return slices.ContainsFunc(op.reads.Elements, func(e object.ElementRef) bool {
		at := &op.reads.Keys[e.Key]
		return e.Run != nil && at.DB == ref.DB && bytes.Equal(at.Name, ref.Name)
	})
}

// fixRuns makes the operation read, from now on, the ranges that its runs turned out to be: the same are asked of others.
func (op *operation) fixRuns(keys []object.KeyState) {
	some := false
	for _, e := range op.reads.Elements {
		if some = some || e.Sample != nil; e.Run != nil {
			some, op.gather.takes = true, max(op.gather.takes, min(e.Run.Most, maxSpare), 1)
		}
	}
	if some {
		rows.FixRuns(&op.reads, keys)
	}
}

// cameLate reports whether a run has a live element that was stored here after the replicas were asked, though it is older than the question.
// They may have removed it before without saying so.
func (op *operation) cameLate() (late bool) {
	keys := op.req.exec.View.Keys
	var byKey [][]object.ElementRef // only for many keys, each of which would search all elements
	if len(keys) > fewKeys {
		byKey = make([][]object.ElementRef, len(keys))
		for _, e := range op.reads.Elements {
			if len(keys[e.Key].Runs) > 0 {
				byKey[e.Key] = append(byKey[e.Key], e)
			}
		}
	}
	reads := op.reads
	for key := 0; key < len(keys) && !late; key++ {
		if len(keys[key].Runs) == 0 {
			continue
		}
		if byKey != nil {
			reads.Elements = byKey[key]
		}
		rows.Unconfirmed(&reads, key, &keys[key], func(e *object.ElementState) bool {
			late = e.Row.Stamp.HLC <= op.gather.read.HLC && !op.told(key, e.Sub)
			return !late
		})
	}
	return late
}

// told reports whether another node has sent a version of an element.
func (op *operation) told(key int, sub []byte) bool {
	if op.gather.rows == nil {
		return false
	}
	_, told := op.gather.rows[key].FindElement(sub)
	return told
}

// readMore begins an operation again that has to see more.
func (co *coordinator) readMore(now Time, op *operation) {
	if now >= op.deadline && !co.ops.waitsForBusy(now, op) {
		co.expire(now, op)
		return
	}
	if op.txn.ticket != nil {
		co.ops.txns.again(now, op)
		return
	}
	co.beginAgain(now, op)
}

// appendRuns appends the runs of a key that a Read asks for.
func appendRuns(refs []object.ElementRef, k *wire.KeyRead, key int) []object.ElementRef {
	refs = slices.Grow(refs, len(k.Runs))
	for i := range k.Runs {
		refs = append(refs, object.ElementRef{Key: key, Run: &object.Run{From: k.Runs[i].From, To: k.Runs[i].To, Low: k.Runs[i].Low, High: k.Runs[i].High, Compared: true}})
	}
	return refs
}
