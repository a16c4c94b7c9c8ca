package object

import (
	"bytes"
	"encoding/binary"
	"iter"
	"math"
	"slices"
)

// Pack holds the elements of a small collection inside its key row, so that the collection is one row on the disk and one entry of the
// row cache. It is local to a store: messages, digests and hash trees speak of single elements. A collection is packed whole or not at
// all. The elements lie one behind the other, sorted by sub:
//
//	+----------+-----------------+-----+---------+--------------+--------------------+-----------------+-------+
//	| flags u8 | uvarint len sub | sub | hlc u64 | writer ?     | replaced ?         | uvarint len val | value |
//	|          |                 |     |         | node, inc 16 | 8 bytes or 24      | no tombstone    |       |
//	+----------+-----------------+-----+---------+--------------+--------------------+-----------------+-------+
//
// An element without a writer has that of the element before it. One that counts or expires has its whole row in place of all that follows the
// sub: uvarint length and bytes.
type Pack []byte

// PackMax is a good bound for a Pack, in bytes. Each write of an element writes the whole pack again: above about this length that costs
// more than two rows do. A pack of up to packFew elements may be twice as long: their rows cost more to read one by one.
const (
	PackMax = 1 << 10
	packFew = 16
)

// Flags of a packed element beside those of an element row.
const (
	packWriter = (elementFlagsKnown + 1) << iota
	packRow    // the row follows
)

type writer struct {
	node NodeID
	inc  Incarnation
}

// next takes the first element off p into e; sub and value point into it. by is the writer of the element before it, and becomes its own.
//
// It panics on bytes that append did not make. The row's checksum was right, so they are no damage, and to go on would lose elements.
func (p *Pack) next(by *writer, e *ElementRow) (sub []byte) {
	*e = ElementRow{}
	d := reader{b: *p}
	f := uint16(d.byte())
	sub = d.sized()
	if f == packRow {
		if err := e.DecodeRow(d.sized()); err != nil || d.short {
			panic("object: a packed row that this version did not write")
		}
		*p = d.b
		return sub
	}
	e.Stamp.HLC, e.Tombstone = HLC(d.uint64()), f&elementTombstone != 0
	if f&packWriter != 0 {
		by.node, by.inc = NodeID(d.uint64()), Incarnation(d.uint64())
	}
	e.Stamp.Node, e.Stamp.Inc = by.node, by.inc
	e.Replaced = d.replaced(e.Stamp, f)
	if !e.Tombstone {
		e.Value = d.sized()
	}
	if d.short || len(sub) == 0 || f >= packRow {
		panic("object: packed elements that this version did not write")
	}
	*p = d.b
	return sub
}

// skip takes the first element off p as next does, and reads no more of it than its sub and its writer.
func (p *Pack) skip(by *writer) (sub []byte) {
	b := *p
	f, at := uint16(b[0]), 1
	sized := func() []byte {
		n, w := uint64(b[at]), 1
		if n >= 0x80 {
			n, w = binary.Uvarint(b[at:])
		}
		at += w + int(n)
		return b[at-int(n) : at]
	}
	sub = sized()
	if f == packRow {
		sized()
		*p = b[at:]
		return sub
	}
	if at += 8; f&packWriter != 0 {
		by.node, by.inc = NodeID(binary.BigEndian.Uint64(b[at:])), Incarnation(binary.BigEndian.Uint64(b[at+8:]))
		at += 16
	}
	if at += replacedLen(f); f&elementTombstone == 0 {
		sized()
	}
	*p = b[at:]
	return sub
}

// skipTo takes the elements before a sub off p, and returns them.
func (p *Pack) skipTo(sub []byte, by *writer) Pack {
	all := *p
	for rest, last := all, *by; len(rest) > 0 && bytes.Compare(rest.skip(&last), sub) < 0; {
		*p, *by = rest, last
	}
	return all[:len(all)-len(*p)]
}

// All yields the elements in order. Subs and values point into the pack; the row is valid until the next one.
func (p Pack) All() iter.Seq2[[]byte, *ElementRow] {
	return func(yield func([]byte, *ElementRow) bool) {
		var by writer
		var e ElementRow
		for rest := p; len(rest) > 0; {
			if !yield(rest.next(&by, &e), &e) {
				return
			}
		}
	}
}

// AppendElements appends all elements, which point into the pack.
func (p Pack) AppendElements(dst []ElementState) []ElementState {
	var by writer
	for len(p) > 0 {
		dst = append(dst, ElementState{})
		e := &dst[len(dst)-1]
		e.Sub = p.next(&by, &e.Row)
	}
	return dst
}

// Find returns an element, which points into the pack.
func (p Pack) Find(sub []byte) (e ElementRow, ok bool) {
	var by writer
	if p.skipTo(sub, &by); len(p) == 0 || !bytes.Equal(p.next(&by, &e), sub) {
		return ElementRow{}, false
	}
	return e, true
}

// append appends an element behind the others. by is the writer of the one before it.
func (p Pack) append(sub []byte, e *ElementRow, by *writer) Pack {
	if e.Key != nil {
		p = append(binary.AppendUvarint(append(p, packRow), uint64(len(sub))), sub...)
		return e.AppendRow(binary.AppendUvarint(p, uint64(e.EncodedLen())))
	}
	f := e.flags()
	w := writer{e.Stamp.Node, e.Stamp.Inc}
	if w != *by {
		f |= packWriter
	}
	p = binary.AppendUvarint(append(p, byte(f)), uint64(len(sub)))
	p = binary.BigEndian.AppendUint64(append(p, sub...), uint64(e.Stamp.HLC))
	if w != *by {
		p = binary.BigEndian.AppendUint64(p, uint64(w.node))
		p = binary.BigEndian.AppendUint64(p, uint64(w.inc))
		*by = w
	}
	p = appendReplaced(p, e.Replaced, f)
	if !e.Tombstone {
		p = append(binary.AppendUvarint(p, uint64(len(e.Value))), e.Value...)
	}
	return p
}

// Pack puts the changed elements of the view into the key row's pack, without what a tombstone covers. It reports false when they do not
// fit, when one expires, for what removes expired elements looks for their rows, and when they have rows of their own: then each change is a row. most bounds the pack, in bytes. A new pack is written to room:
// encode the key row before that is used again.
func (k *KeyState) Pack(most int, room *[]byte) bool {
	r := &k.Row
	clear := MaxOf(k.Database, r.Tombstone)
	if r.Packed == nil || r.hasPages(clear) {
		return false
	}
	most = r.packLimit(most, clear)
	size, all := k.changedBytes(), clear.Before(r.oldestElement()) // all: no element goes by a clear
	switch {
	case size == 0 && len(r.Packed) > 0 && all:
		return true // nothing changed
	case size > 2*most:
		return false
	}
	size += len(r.Packed)
	out := Pack(slices.Grow((*room)[:0], size))
	var from, to writer
	expires := false
	add := func(sub []byte, e *ElementRow) {
		if e.Key != nil {
			left := e.Under(clear)
			e = &left
			expires = expires || e.Key != nil && e.Key.Expiry.At != 0
		}
		if clear.Before(e.Stamp) {
			out = out.append(sub, e, &to)
		}
	}
	rest, changes := r.Packed, k.Elements
	for len(rest) > 0 {
		if all && from == to { // what did not change is copied as it is
			for len(changes) > 0 && changes[0].staysUnder(clear) {
				changes = changes[1:]
			}
			if len(changes) == 0 {
				out = append(out, rest...)
				break
			}
			out = append(out, rest.skipTo(changes[0].Sub, &from)...)
			if to = from; len(rest) == 0 {
				break
			}
		}
		var e ElementRow
		sub := rest.next(&from, &e)
		for len(changes) > 0 {
			order := bytes.Compare(changes[0].Sub, sub)
			if order > 0 {
				break
			}
			if order == 0 {
				e = changes[0].Row
			} else {
				add(changes[0].Sub, &changes[0].Row)
			}
			changes = changes[1:]
		}
		add(sub, &e)
	}
	for i := range changes {
		add(changes[i].Sub, &changes[i].Row)
	}
	if len(out) > 2*most || len(out) > most && !out.few() || expires {
		return false
	}
	k.dirty, *room = true, out
	if r.Packed = out; len(out) == 0 {
		r.HasElements, r.Packed, r.Summaries, r.Dead = false, nil, nil, nil
	}
	return true
}

// packLimit scales the limit of a pack for the kind of its elements. Twice the scaled limit fits the pack's length field.
func (r *KeyRow) packLimit(most int, clear Stamp) int {
	for i := range r.Summaries {
		if s := &r.Summaries[i]; kinds[s.Kind].packScale > 1 && clear.Before(s.Latest) {
			return max(most, min(most*int(kinds[s.Kind].packScale), math.MaxUint16/2))
		}
	}
	return most
}

// staysUnder reports whether an element is to be packed as it was read. One that a clear covers may be in no summary any more.
func (e *ElementState) staysUnder(clear Stamp) bool {
	return !e.dirty && e.Row.Key == nil && clear.Before(e.Row.Stamp)
}

// few reports whether there are no more than packFew elements, tombstones included.
func (p Pack) few() bool {
	var by writer
	for range packFew {
		if len(p) == 0 {
			return true
		}
		p.skip(&by)
	}
	return len(p) == 0
}

// Unpacked notes that the elements have rows of their own.
func (k *KeyState) Unpacked() {
	if k.Row.Packed == nil {
		return
	}
	if k.Window != 0 && len(k.Row.Summaries) > 0 {
		k.Row.Dead = Dead{}
	}
	all := slices.Clone(k.Row.Summaries)
	for i := range all {
		s := &all[i]
		s.Bytes, s.Partial = 0, false // until now the key row's length included the elements
		k.eachElement(k.Row.Packed.All(), func(sub []byte, e *ElementRow) {
			s.Bytes += s.Weight(sub, e, k.now)
			if k.Window != 0 && s.Kind == sub[0] && e.Tombstone {
				k.tellDead(sub, s.Floor, e, k.Secret.ElementHash(sub, e.Stamp))
			}
		})
	}
	k.Row.Summaries = all
	k.Row.Packed, k.dirty = nil, true
}

// changedBytes returns about how many bytes the changed elements take in a pack.
func (k *KeyState) changedBytes() (size int) {
	for i := range k.Elements {
		e := &k.Elements[i]
		switch {
		case !e.dirty:
		case e.Row.IsZero(): // it goes
			size++
		case e.Row.Key != nil:
			size += packedOverhead + len(e.Sub) + e.Row.EncodedLen()
		default:
			size += packedOverhead + len(e.Sub) + len(e.Row.Value)
		}
	}
	return size
}

// packedOverhead is about what an element takes in a pack beside its sub and its value.
const packedOverhead = 1 + 2 + 8 + 8 + 2

// EachPacked calls fn with the elements that are packed in a stored key row, each as if it had a row of its own, until fn returns false;
// it reports that too. key is the row's engine key. What fn is given is valid during the call.
func EachPacked(key, row []byte, fn func(key, row []byte) bool) (more bool, err error) {
	if len(row) < rowHeaderLen || rowKind(row[1]) != rowKindKey || binary.BigEndian.Uint16(row[2:])&flagSummaries == 0 {
		return true, nil
	}
	var r KeyRow
	if err := r.DecodeRow(row); err != nil {
		return false, err
	}
	at, room := bytes.Clone(key), []byte(nil)
	for sub, e := range r.Packed.All() {
		at, room = append(at[:len(key)], sub...), e.AppendRow(room[:0])
		if !fn(at, room) {
			return false, nil
		}
	}
	return true, nil
}
