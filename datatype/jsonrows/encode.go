package jsonrows

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/datatype/object"
)

// Layout says how a write stores new values. Readers do not need it.
type Layout struct {
	// PartBytes is the usual size of a bucket or a chunk. With 0, each member gets a row and each array is one row, as in the data of release 0.4.
	PartBytes int
	// ID tells the heads of this write from the heads of other writes.
	ID uint64
	// RootRows is how many members of the root get their own rows, whatever their size. These rows outlive a concurrent StoreOrDelete,
	// which deletes the root's base.
	RootRows int
	// DetachFrom is the number of rows from which a document gets detached markers; 0: never.
	DetachFrom int
}

// partBytes weighs the rows of a whole document against the bytes that the lookup of one member reads.
const partBytes = 2 << 10

// divergentRootRows limits how much more a save costs while a replica is unreachable.
const divergentRootRows = 256

// detachFrom keeps the deletions in a small document at one row each.
const detachFrom = 64

// LayoutOf returns the layout for a command.
func LayoutOf(in *object.Input) Layout {
	l := Layout{PartBytes: partBytes, ID: in.Rand ^ uint64(in.Stamp.HLC), DetachFrom: detachFrom}
	if in.MayDiverge {
		l.RootRows = divergentRootRows
	}
	return l
}

// Packs reports whether values are packed.
func (l Layout) Packs() bool { return l.PartBytes > 0 }

// forcesRow reports whether the member with an index in the object at a place must stay out of the base.
func (l Layout) forcesRow(p place, index int) bool { return p.names == 0 && index < l.RootRows }

func (l Layout) chunkWidth(x extent) int {
	return max(1, min(l.PartBytes/max(x.bytes/x.len(), 1), maxChunkItems))
}

// Split returns the rows of a document in the order of their subs. They are for a key that the same write clears first.
// The error is ErrSize or jsonvalue.ErrSize.
func Split(root *jsonvalue.Value, l Layout) ([]Row, error) {
	e := encoder{Layout: l}
	e.encode(rootPlace(), member{}, root)
	return e.finish()
}

// encoder makes the rows of one write. It stops at its first error.
type encoder struct {
	Layout
	now    object.HLC
	rows   []Row
	size   int    // of rows
	header []byte // a buffer
	err    error
}

// add copies a row, whose value is given in pieces.
func (e *encoder) add(sub []byte, value ...[]byte) {
	n := len(sub)
	for _, piece := range value {
		n += len(piece)
	}
	if e.size += n + rowOverhead; e.size > maxBytes {
		e.err = ErrSize
		return
	}
	b := append(make([]byte, 0, n), sub...)
	for _, piece := range value {
		b = append(b, piece...)
	}
	e.rows = append(e.rows, Row{slices.Clip(b[:len(sub)]), b[len(sub):]})
}

// addMember adds a row with the name and the position of m. REQUIRES: m was not added after now.
func (e *encoder) addMember(p place, m member, body []byte) {
	h := binary.AppendUvarint(slices.Grow(e.header[:0], 3*binary.MaxVarintLen64), uint64(m.added))
	h = binary.AppendUvarint(binary.AppendUvarint(h, m.index), uint64(e.now-m.added))
	if len(m.name) > maxPlainName {
		h = appendBytes(h, m.name)
	}
	e.header = h
	e.add(p.sub, h, body)
}

// encode adds the rows of v, with the name and the position of m.
func (e *encoder) encode(p place, m member, v *jsonvalue.Value) {
	var fits bool
	if m.body, fits = (jsonvalue.Format{}).Append(nil, v, maxBytes); !fits {
		e.err = ErrSize
	}
	e.encodeText(p, m)
}

// encodeText is encode for a member whose body is compact JSON.
func (e *encoder) encodeText(p place, m member) {
	switch {
	case e.err != nil:
	case p.holdsObject(m.body) && (len(m.body) > e.PartBytes || e.forcesRow(p, 0)):
		e.encodeObject(p, m)
	case len(m.body) > jsonvalue.MaxBytes:
		e.err = jsonvalue.ErrSize
	case m.is('[') && e.Packs() && len(m.body) > 2*e.PartBytes:
		e.encodeArray(p, m)
	default:
		e.addMember(p, m, m.body)
	}
}

// encodeObject puts the small members into the base. A large member gets its own row, so a lookup of its neighbours does not read it.
func (e *encoder) encodeObject(p place, m member) {
	var list []byte
	index, entries := 0, 0
	for name, text := range jsonvalue.Children(m.body) {
		if len(name)+len(text) > e.PartBytes/2 || e.forcesRow(p, index) {
			e.encodeText(p.child(name), member{name: name, body: text, position: position{e.now, uint64(index)}})
		} else {
			if cap(list)-len(list) < e.PartBytes { // append would copy a long list more often
				list = slices.Grow(list, len(list)+e.PartBytes)
			}
			list, entries = entry{index, name, text}.append(list), entries+1
		}
		index++
	}
	switch {
	case entries == 0:
		e.addMember(p, m, nil)
	case len(list) <= e.PartBytes:
		e.addMember(p, m, append(e.head(bodyObject, entries, 0), list...))
	default:
		buckets := len(list)/e.PartBytes + 1
		e.addMember(p, m, e.head(bodyObject, entries, buckets))
		e.addBuckets(p, list, buckets)
	}
}

func (e *encoder) head(body byte, numbers ...int) []byte {
	return appendNumbers(binary.BigEndian.AppendUint64([]byte{body}, e.ID), numbers...)
}

func (e *encoder) addBasePart(p place, number int, content []byte) {
	if len(content) > 2*jsonvalue.MaxBytes { // only names that were chosen to collide fill such a bucket
		e.err = jsonvalue.ErrSize
	}
	e.add(p.basePart(number), binary.BigEndian.AppendUint64(make([]byte, 0, 8), e.ID), content)
}

// addBuckets also writes empty buckets, so that a reader can tell them from missing buckets.
func (e *encoder) addBuckets(p place, list []byte, n int) {
	buckets := make([][]byte, n)
	for i := range buckets {
		buckets[i] = make([]byte, 0, len(list)/n*5/4)
	}
	for len(list) > 0 {
		first, rest := cutEntry(list)
		i := bucketOf(first.name, n)
		buckets[i], list = append(buckets[i], list[:len(list)-len(rest)]...), rest
	}
	for i, bucket := range buckets {
		e.addBasePart(p, i, bucket)
	}
}

// encodeArray leaves the first slots unused, so that the last chunk is full and the tail is empty.
func (e *encoder) encodeArray(p place, m member) {
	x := extent{bytes: len(m.body)}
	for range jsonvalue.Children(m.body) {
		x.end++
	}
	width := e.chunkWidth(x)
	x.start = (width - x.end%width) % width
	x.end += x.start
	x.peak = x.end
	e.addMember(p, m, x.append(e.head(bodyArray, width)))

	var chunk []byte
	items, number := slices.Repeat([][]byte{[]byte(placeholder)}, x.start), 0
	for _, text := range jsonvalue.Children(m.body) {
		if items = append(items, text); len(items) == width {
			chunk = appendArray(chunk[:0], items)
			e.addBasePart(p, number, chunk)
			items, number = items[:0], number+1
		}
	}
}

// finish sorts the rows, so that a view can append them.
func (e *encoder) finish() (sortedRows, error) {
	if e.err != nil {
		return nil, e.err
	}
	slices.SortFunc(e.rows, func(a, b Row) int { return bytes.Compare(a.Sub, b.Sub) })
	return e.rows, nil
}
