package jsonrows

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/internal/codec"
)

// The items of a large array have numbered slots. All chunks have the same number of slots, and the items after the last full chunk are
// the tail:
//
//	chunk 0      chunk 1      chunk 2      tail
//	[ . . a b ]  [ c d e f ]  [ g h i j ]  [ k l ]
//	      start                                  end
//
// Invariant: under one head, no item changes its slot, each version of a chunk is full, and no chunk is deleted. So each version of the tail
// row fits each version of each chunk, whichever writers win. An edit that would break the invariant saves the array under a new head.

// ErrPartial refuses an edit or a copy that would lose the contents of a missing part for good.
var ErrPartial = errors.New("a part of the JSON value has not reached this replica; try again, or replace the value")

const (
	maxChunkItems = 256
	// placeholder fills unused slots, and stands for the items of a missing chunk.
	placeholder = "null"
)

// extent says which slots have items.
type extent struct {
	start, end int
	peak       int // the highest end so far
	bytes      int // the length of the array's text; an estimate after concurrent edits
}

func (x extent) len() int { return x.end - x.start }

func (x extent) append(dst []byte) []byte { return appendNumbers(dst, x.start, x.end, x.peak, x.bytes) }

func readExtent(r *codec.Reader) extent {
	number := func() int { return int(r.Uvarint(math.MaxInt32)) }
	x := extent{number(), number(), number(), number()}
	r.Require(x.start <= x.end && x.len() <= jsonvalue.MaxBytes)
	return x
}

// storedArray reads an array that has a head.
type storedArray struct {
	doc   *document
	at    place
	id    uint64
	width int // the slots of a chunk
	extent
	tail    []byte
	partial bool // a chunk was missing
}

// array returns an empty array if the tail row has not been read yet.
func (d *document) array(p place, m member) *storedArray {
	r := codec.NewReader(m.body[1:], ErrMalformed)
	a := &storedArray{doc: d, at: p, id: r.Uint64(), width: max(int(r.Uvarint(maxChunkItems)), 1), extent: readExtent(&r)}
	d.fail(r.End())
	known := d.reads.needRow(a.tailSub())
	if row := d.rows.get(a.tailSub()); row != nil {
		r = codec.NewReader(row, ErrMalformed)
		a.extent, a.tail = readExtent(&r), r.Rest()
		d.fail(r.Err())
	}
	if !known || d.err != nil {
		a.extent = extent{}
	}
	return a
}

func (a *storedArray) tailSub() []byte {
	return binary.BigEndian.AppendUint64(a.at.part(partTail), a.id)
}

func (a *storedArray) editedSub(number int) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(a.at.part(partEdited), a.id), uint32(number))
}

// chunk returns the text of a chunk or of the tail; nil if it is missing.
func (a *storedArray) chunk(number int) []byte {
	if number == a.end/a.width {
		return a.tail
	}
	saved, _ := a.doc.basePart(a.at, a.id, number)
	if edited := a.doc.part(a.editedSub(number)); edited != nil {
		return edited
	}
	return saved
}

// items returns the texts in the slots [from, to).
func (a *storedArray) items(from, to int) [][]byte {
	if from >= to {
		return nil
	}
	first := from - from%a.width
	items := make([][]byte, 0, to-first)
	for slot := first; slot < to; slot += a.width {
		end := min(slot+a.width, to) - first
		for _, text := range jsonvalue.Children(a.chunk(slot / a.width)) {
			if items = append(items, text); len(items) == end {
				break
			}
		}
		for len(items) < end {
			items, a.partial, a.doc.partial = append(items, []byte(placeholder)), true, true
		}
	}
	return items[from-first:]
}

// appendText appends the items in the slots [from, to) as an array.
func (a *storedArray) appendText(dst []byte, from, to int) []byte {
	dst = append(dst, '[')
	for slot, end := from, 0; slot < to; slot = end {
		if slot > from {
			dst = append(dst, ',')
		}
		end = min(slot-slot%a.width+a.width, to)
		if text := a.chunk(slot / a.width); end-slot == a.width && len(text) > len("[]") {
			dst = append(dst, text[1:len(text)-1]...)
		} else {
			dst = append(dst, bytes.Join(a.items(slot, end), []byte(","))...)
		}
	}
	return append(dst, ']')
}

func appendArray(dst []byte, items [][]byte) []byte {
	dst = append(dst, '[')
	for i, item := range items {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(dst, item...)
	}
	return append(dst, ']')
}

// arrayEdit replaces the items of an array that a command has loaded.
type arrayEdit struct {
	*storedArray
	from          int // the slot of the first loaded item
	before, after [][]byte
}

func (a *storedArray) editTo(v *jsonvalue.Value) arrayEdit {
	from := a.start + int(v.Before)
	e := arrayEdit{a, from, a.items(from, a.end-int(v.After)), make([][]byte, len(v.Items))}
	for i := range v.Items {
		e.after[i] = v.Items[i].Append(nil)
	}
	return e
}

func sameItems(a, b [][]byte) bool { return slices.EqualFunc(a, b, bytes.Equal) }

func textLen(items [][]byte) (n int) {
	for _, item := range items {
		n += len(item) + len(",")
	}
	return n
}

// result returns the extent after the edit. It reports false if items would change their slots.
func (e *arrayEdit) result() (extent, bool) {
	x, growth, common := e.extent, len(e.after)-len(e.before), min(len(e.after), len(e.before))
	switch {
	case growth == 0:
	case e.from+len(e.before) == x.end && sameItems(e.before[:common], e.after[:common]):
		x.end += growth
	case e.from == x.start && growth < 0 && sameItems(e.before[-growth:], e.after):
		x.start -= growth
	default:
		return x, false
	}
	x.peak, x.bytes = max(x.peak, x.end), max(x.bytes+textLen(e.after)-textLen(e.before), 2*x.len())
	return x, true
}

// suits reports whether the head is still good for an extent: at least half of the slots are used, and the items have not grown much.
func (a *storedArray) suits(x extent, l Layout) bool {
	return x.len() > 0 && x.peak <= 2*x.len()+a.width && x.bytes <= jsonvalue.MaxBytes && a.width <= 4*l.chunkWidth(x)
}

// write adds the changed chunks and the tail row. x is the result of the edit.
func (e *arrayEdit) write(to *encoder, x extent) {
	if x.start > e.start {
		e.before, e.after = nil, nil // no slot changes
	}
	last, done := x.end/e.width, -1
	for i, item := range e.after {
		number := (e.from + i) / e.width
		if number > done && number < last && (i >= len(e.before) || !bytes.Equal(item, e.before[i])) {
			text := e.appendSlots(nil, number*e.width, (number+1)*e.width)
			to.add(e.editedSub(number), text)
			done = number
		}
	}
	tail := e.appendSlots(x.append(nil), last*e.width, x.end)
	to.add(e.tailSub(), tail)
}

// appendSlots appends an array of the items that the slots [from, to) have after the edit.
func (e *arrayEdit) appendSlots(dst []byte, from, to int) []byte {
	items := make([][]byte, to-from)
	copy(items, e.items(from, min(to, e.end)))
	for slot := max(from, e.from); slot < min(to, e.from+len(e.after)); slot++ {
		items[slot-from] = e.after[slot-e.from]
	}
	return appendArray(dst, items)
}
