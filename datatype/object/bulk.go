package object

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"iter"

	"github.com/rondokv/rondo/internal/invariants"
)

// An ElementState, a Change and a Write each take ten times the bytes of a short element. So a large collection that is read or written
// whole stays encoded, and is decoded one piece at a time. See "Bulk writes" in docs/design/collections.md.
//
//	piece   = element ...
//	element = sub | value | expiry in ms, or 0
//
// The expiry is a uvarint, and bytes have their length before them.

const (
	// PieceElements is the most elements of a Piece. It is also full with pieceBytes.
	PieceElements = 512
	pieceBytes    = 64 << 10

	// BulkElements is the number of elements from which a collection is Bulky.
	BulkElements = 32 << 10
	bulkBytes    = 8 << 20

	// BulkOverhead is about what an element takes in a Piece beside its sub and its value.
	BulkOverhead = 3
)

// Bulky reports whether a collection is so large that it should be read and written as a Bulk.
func Bulky(elements, bytes int) bool { return elements >= BulkElements || bytes >= bulkBytes }

// item is an element without a stamp.
type item struct {
	sub, value []byte
	expireAt   int64
}

func (d *reader) item() item { return item{d.sized(), d.sized(), int64(d.number())} }

// Piece is some neighbouring elements of a Bulk. It is not empty.
type Piece struct {
	First, Last     []byte // subs
	count, expiring int
	encoded         []byte
}

// parsePiece checks the bytes of a piece whose subs must be above after. The piece points into them.
func parsePiece(encoded, after []byte) (Piece, error) {
	p, d := Piece{Last: after, encoded: encoded}, reader{b: encoded}
	for ; len(d.b) > 0 && !d.short; p.count++ {
		e := d.item()
		d.require(bytes.Compare(p.Last, e.sub) < 0 && TypeOfKind(e.sub[0]) != TypeNone)
		if p.Last = e.sub; p.count == 0 {
			p.First = e.sub
		}
		if e.expireAt != 0 {
			p.expiring++
		}
	}
	if d.short || p.count == 0 || p.count > PieceElements {
		return Piece{}, fmt.Errorf("%w: a piece of a collection", ErrCorrupt)
	}
	return p, nil
}

// Bulk is the elements of a collection without their stamps, sorted by sub. It is shared, so it never changes.
type Bulk []Piece

// BulkSize describes a Bulk.
type BulkSize struct {
	Elements, Expiring int
	Bytes              int // as encoded
}

// Size adds up the pieces.
func (b Bulk) Size() (s BulkSize) {
	for i := range b {
		s = BulkSize{s.Elements + b[i].count, s.Expiring + b[i].expiring, s.Bytes + len(b[i].encoded)}
	}
	return s
}

func (b Bulk) items() iter.Seq[item] {
	return func(yield func(item) bool) {
		for i := range b {
			for d := (reader{b: b[i].encoded}); len(d.b) > 0; {
				if !yield(d.item()) {
					return
				}
			}
		}
	}
}

// All yields the subs and values of the elements.
func (b Bulk) All() iter.Seq2[[]byte, []byte] {
	return func(yield func(sub, value []byte) bool) {
		for e := range b.items() {
			if !yield(e.sub, e.value) {
				return
			}
		}
	}
}

// appendPiece checks the bytes of the next piece.
func (b Bulk) appendPiece(encoded []byte) (Bulk, error) {
	var after []byte
	if len(b) > 0 {
		after = b[len(b)-1].Last
	}
	p, err := parsePiece(encoded, after)
	if err != nil {
		return nil, err
	}
	return append(b, p), nil
}

// appendLentBulk appends the pieces with which a lent key may end.
func appendLentBulk(dst []byte, k *KeyState) []byte {
	if k.Bulk == nil {
		return dst
	}
	dst = Grow(dst, k.Bulk.Size().Bytes+len(*k.Bulk)*binary.MaxVarintLen32)
	for _, p := range *k.Bulk {
		dst = appendSized(dst, p.encoded)
	}
	return dst
}

func (d *reader) lentBulk(k *KeyState) {
	var b Bulk
	for len(d.b) > 0 && !d.short {
		var err error
		b, err = b.appendPiece(d.sized())
		d.require(err == nil)
	}
	if b != nil {
		k.Bulk = new(b)
	}
}

// BulkBuilder makes a Bulk. The zero BulkBuilder is empty.
type BulkBuilder struct {
	done  Bulk
	piece []byte
	count int
}

// Add copies an element. expireAt is 0 for never. REQUIRES: the subs ascend, and are those of a type.
func (b *BulkBuilder) Add(sub, value []byte, expireAt int64) {
	b.piece = appendNumbers(appendSized(appendSized(b.piece, sub), value), uint64(expireAt))
	if b.count++; b.count == PieceElements || len(b.piece) >= pieceBytes {
		b.endPiece()
	}
}

// AddShown is Add for an element of a key, if the element is alive.
func (b *BulkBuilder) AddShown(k *KeyState, e *ElementState) {
	if value, at, ok := k.Shown(e); ok {
		b.Add(e.Sub, value, at)
	}
}

func (b *BulkBuilder) endPiece() {
	done, err := b.done.appendPiece(bytes.Clone(b.piece))
	invariants.Assert(err == nil, "object: the elements of a bulk are out of order")
	*b = BulkBuilder{done: done, piece: b.piece[:0]}
}

// Bulk returns the elements that were added.
func (b *BulkBuilder) Bulk() Bulk {
	if b.count > 0 {
		b.endPiece()
	}
	return b.done
}

// Encoded returns the live elements that a view has in its Bulk or its Fill. An element in Elements replaces its encoded version.
func Encoded(k *KeyState) Bulk {
	switch {
	case k.Fill != nil && k.Clear.Before(k.Fill.Stamp):
		return k.Fill.Bulk
	case k.Bulk != nil && !k.AllElements:
		return *k.Bulk
	}
	return nil
}

// Contents returns all live elements of a view that has Encoded elements. Some may expire before they are written.
func Contents(k *KeyState) Bulk {
	if len(k.Elements) == 0 {
		return Encoded(k)
	}
	var b BulkBuilder
	view := k.Elements
	for e := range Encoded(k).items() {
		replaced := false
		for ; len(view) > 0 && bytes.Compare(view[0].Sub, e.sub) <= 0; view = view[1:] {
			b.AddShown(k, &view[0])
			replaced = bytes.Equal(view[0].Sub, e.sub)
		}
		if !replaced {
			b.Add(e.sub, e.value, e.expireAt)
		}
	}
	for i := range view {
		b.AddShown(k, &view[i])
	}
	return b.Bulk()
}
