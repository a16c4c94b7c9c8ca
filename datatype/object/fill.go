package object

import (
	"bytes"
	"cmp"
	"fmt"
	"iter"
	"slices"
	"sort"
	"unsafe"
)

// Fill is the elements that one change has written to a key after clearing it. It is shared, so it never changes.
//
// Invariants: the key's summaries count the fill, and its Elements have no sub in the range of a piece. The first and the last piece of the
// change are among the Elements instead. So code that only asks which type was written need not know of fills.
type Fill struct {
	Bulk
	Stamp Stamp
}

// ChangeSize is the memory of a Change in bytes.
const ChangeSize = int(unsafe.Sizeof(Change{}))

// Fills reports whether Fill and Fold keep a collection encoded.
func (m *Mutation) Fills() bool { return m.MayFill != nil && m.MayFill() }

// Fill adds ClearOld without an expiry, and a write of each element. REQUIRES: the command changes no other element of the key.
func (m *Mutation) Fill(key int, b Bulk) {
	m.ClearOld(key, 0)
	if last := len(b) - 1; last > 1 && m.Fills() {
		m.Changes[len(m.Changes)-1].Bulk, b = new(b[1:last]), Bulk{b[0], b[last]}
	}
	n := b.Size().Elements
	if !m.Budget.Take(n * ChangeSize) {
		return
	}
	m.Changes = slices.Grow(m.Changes, n+2) // with the expiry and the removal of a source
	for e := range b.items() {
		m.SetElementUntil(key, e.sub, e.value, e.expireAt)
	}
}

// Fold replaces the changes from an index on with a Fill, if they write a Bulky collection. REQUIRES: they are of one key, and begin
// with ClearOld without an expiry.
func (m *Mutation) Fold(first int) {
	key, writes, size := m.Changes[first].Key, m.Changes[first+1:], 0
	for i := range writes {
		if !writes[i].SetElement {
			return
		}
		size += len(writes[i].Sub) + len(writes[i].Bytes)
	}
	if !Bulky(len(writes), size) || !m.Fills() || !m.Budget.Take(size+len(writes)*BulkOverhead) {
		return
	}
	order := make([]int32, len(writes)) // changes are much to move
	for i := range order {
		order[i] = int32(i)
	}
	slices.SortFunc(order, func(a, b int32) int { return cmp.Or(bytes.Compare(writes[a].Sub, writes[b].Sub), cmp.Compare(b, a)) })
	var b BulkBuilder
	for _, i := range slices.CompactFunc(order, func(a, b int32) bool { return bytes.Equal(writes[a].Sub, writes[b].Sub) }) { // the last write stays
		b.Add(writes[i].Sub, writes[i].Bytes, writes[i].ExpireAt)
	}
	m.Changes = append([]Change(nil), m.Changes[:first]...)
	m.Fill(key, b.Bulk())
}

// applyFill is the last part of Apply. It ends a fill that the change has cleared, and begins the change's own fill.
func (k *KeyState) applyFill(c *Change, s Stamp) {
	if k.Fill != nil && !k.Row.Tombstone.Before(k.Fill.Stamp) {
		k.Fill = nil
	}
	if c.Bulk == nil {
		return
	}
	k.Fill, k.Bulk, k.Elements, k.AllElements = &Fill{*c.Bulk, s}, nil, nil, false // the clear covers all other elements
	k.Track, k.changes = false, nil
	k.unlisted = true
	k.holdElements(k.Fill.Bulk[0].First[0])
	k.copySummaries()
	k.Fill.each(func(sub []byte, e *ElementRow) { k.summarizeInPlace(sub, nil, e) })
}

// Pieces yields the elements of each piece, as Apply would have left them in a view. The slice is used again for the next piece.
func (f *Fill) Pieces() iter.Seq[[]ElementState] {
	return func(yield func([]ElementState) bool) {
		cleared := KeyState{Row: KeyRow{Tombstone: f.Stamp.Below()}}
		var es []ElementState
		for i := range f.Bulk {
			es = es[:0]
			for e := range f.Bulk[i : i+1].items() {
				if expiryPassed(e.expireAt, f.Stamp.HLC) {
					continue
				}
				row := ElementRow{Stamp: f.Stamp, Replaced: cleared.Row.Tombstone, Value: e.value}
				if e.expireAt != 0 {
					row = cleared.changeElement(&ElementRow{}, &Change{SetElement: true, Bytes: e.value, SetExpiry: true, ExpireAt: e.expireAt}, f.Stamp)
				}
				es = append(es, ElementState{Sub: e.sub, Row: row, dirty: true})
			}
			if len(es) > 0 && !yield(es) {
				return
			}
		}
	}
}

func (f *Fill) each(fn func(sub []byte, e *ElementRow)) {
	for es := range f.Pieces() {
		for i := range es {
			fn(es[i].Sub, &es[i].Row)
		}
	}
}

// Split returns the pieces that a command needs in order to read ref, and the other pieces. Each result is nil if it has no piece.
func (f *Fill) Split(ref *ElementRef) (needed, rest *Fill) {
	from, to := 0, len(f.Bulk)
	switch r := ref.Run; {
	case ref.Count, ref.Bulk:
		to = 0
	case len(ref.Sub) > 0:
		from, to = f.between(ref.Sub, ref.Sub)
	case r != nil && !r.ByScore() && !r.OfAll():
		from, to = f.ofRun(r)
	}
	switch {
	case from >= to:
		return nil, f
	case to-from == len(f.Bulk):
		return f, nil
	}
	return &Fill{f.Bulk[from:to], f.Stamp}, &Fill{slices.Concat(f.Bulk[:from], f.Bulk[to:]), f.Stamp}
}

// between returns the range of the pieces that may have a sub from first to last, both included.
func (b Bulk) between(first, last []byte) (from, to int) {
	from = sort.Search(len(b), func(i int) bool { return bytes.Compare(b[i].Last, first) >= 0 })
	return from, sort.Search(len(b), func(i int) bool { return bytes.Compare(b[i].First, last) > 0 })
}

// ofRun is between for a run of names, which may end early. Its first piece does not count, since the run may begin anywhere in it.
func (b Bulk) ofRun(r *Run) (from, to int) {
	from, to = b.between(r.From, r.To)
	n := 1
	for lasting := 0; n < to-from && (r.Most == 0 || lasting < r.Most); n++ {
		p := &b[from+n]
		if r.Last {
			p = &b[to-1-n]
		}
		lasting += p.count - p.expiring
	}
	if r.Last {
		return max(from, to-n), to
	}
	return from, min(to, from+n)
}

// ShowPiece replaces the Elements of a key that is being stored piece by piece. REQUIRES: the indexes have followed the former Elements.
func (k *KeyState) ShowPiece(es []ElementState) {
	k.Elements, k.AllElements, k.reindex, k.ranked = es, false, false, k.rankedFloor()
	k.Track, k.changes = false, nil
	k.lapses, k.unlisted = nil, true
}

// A piece of a fill travels as the value of an element row with the fill's stamp. No element has the sub of that row.
const subPiece = 0

// IsPiece reports whether a row on the wire is a piece of a fill.
func IsPiece(sub []byte) bool { return len(sub) == 1 && sub[0] == subPiece }

// Sent returns the pieces as they travel.
func (f *Fill) Sent() []ElementState {
	sent, sub := make([]ElementState, len(f.Bulk)), []byte{subPiece}
	for i, p := range f.Bulk {
		sent[i] = ElementState{Sub: sub, Row: ElementRow{Stamp: f.Stamp, Value: p.encoded}}
	}
	return sent
}

// ReceivePiece adds a row of Fill.Sent to the state that a message gives to a key. KeyState.Merge does not take over that fill.
func ReceivePiece(k *KeyState, row *ElementRow) (err error) {
	if k.Fill == nil {
		k.Fill = &Fill{Stamp: row.Stamp}
	}
	if k.Fill.Stamp != row.Stamp {
		return fmt.Errorf("%w: pieces with different stamps", ErrCorrupt)
	}
	k.Fill.Bulk, err = k.Fill.appendPiece(row.Value)
	return err
}
