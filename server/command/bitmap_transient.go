package command

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// A script that tests scattered bits of a large bitmap seldom reads a page twice, and keeping a page costs more than reading it again.
// So after manyReads, such pages pass through one buffer, and enter neither the draft nor the footprint. That is safe because:
//
//   - A command on bits replies with numbers, so nothing points into the buffer afterwards.
//   - The key has no pending write, so the stored page is the present page.
//   - The node is standalone, or the replicas compare the digest of all pages. So no replica needs the name of the page.

// transientPage is the page in that buffer.
type transientPage struct {
	key     int
	element object.ElementState // its row is zero if the page is not stored
}

// mayDropPage reports whether the command that has just asked for more needs one new page, which is not worth keeping.
func (x *evaluation) mayDropPage(reads *object.ReadSet) bool {
	if !x.own.ReadsBits() || len(reads.Elements) != 2 || len(reads.Elements[1].Sub) == 0 { // see pageReads: the last page comes first
		return false
	}
	if x.in.Load == nil || x.remote || x.tiered || !x.in.Alone && !x.in.LoadsLast {
		return false
	}
	key := int(x.place[0])
	k := &x.v.Keys[key]
	return x.reads.touched[key].cost >= manyReads && !k.AllElements && x.keys[key].Unchanged() &&
		k.Alive() > max(smallKey, x.keys[key].dropped) && // else pages are read again and again
		!x.reads.has(&object.ElementRef{Key: key, Sub: reads.Elements[1].Sub})
}

// runOnPage evaluates a command for which mayDropPage holds. If the command writes or needs more, it is not done, and has to run again on
// the draft. runOnPage updates reads for that run.
func (x *evaluation) runOnPage(op Op, reads *object.ReadSet, tick int) (reply resp.Value, done bool, err error) {
	key := int(x.place[0])
	if err := x.loadTransient(key, reads.Elements[1].Sub); err != nil {
		return reply, false, err
	}
	if err := x.show(&object.ReadSet{Elements: reads.Elements[:1]}, x.within.Stamp.HLC); err != nil {
		return reply, false, err
	}
	if !x.page.element.Row.IsZero() {
		x.keys[key].ShowStored(&x.page.element)
	}
	if reply = x.eval(op); x.own.WantsMore() || len(x.own.Changes) > 0 {
		*reads = op.Reads()
		return resp.Value{}, false, nil
	}
	x.m.Budget.Take(len(reply.Elems) * replyCost)
	x.apply(tick)
	return reply, true, x.m.Budget.Err()
}

// loadTransient brings a page into x.page, unless it is there.
func (x *evaluation) loadTransient(key int, sub []byte) error {
	if x.page.key == key && bytes.Equal(x.page.element.Sub, sub) {
		return nil
	}
	x.page = transientPage{}
	x.wanted.Elements = append(x.wanted.Elements[:0], object.ElementRef{Key: key, Sub: sub, Transient: true})
	err := x.loadWanted()
	k, page := &x.v.Keys[key], object.ElementState{Sub: sub}
	if i, stored := k.FindElement(sub); stored {
		page.Row = k.Elements[i].Row
		k.Elements = slices.Delete(k.Elements, i, i+1)
		x.keys[key].dropped++
	}
	if err == nil {
		x.page = transientPage{key, page}
	}
	return err
}
