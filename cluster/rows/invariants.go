package rows

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/invariants"
)

// assertSorted checks the order of a key's elements, on which every search and merge relies.
func assertSorted(k *object.KeyState) {
	for i := 1; i < len(k.Elements); i++ {
		invariants.Assert(bytes.Compare(k.Elements[i-1].Sub, k.Elements[i].Sub) < 0, "rows: the elements of a key are out of order")
	}
}

// assertKeyRow checks a key row that is about to be stored as the given bytes.
func assertKeyRow(k *object.KeyState, row []byte, was *loadedRow) {
	r := &k.Row
	var got object.KeyRow
	invariants.Assert(len(row) == r.EncodedLen() && got.DecodeRow(row) == nil, "rows: a key row does not decode")
	invariants.Assert(sameFields(&got, r) && got.Own == r.Own && got.HasElements == r.HasElements && bytes.Equal(got.Packed, r.Packed) &&
		slices.EqualFunc(got.Summaries, r.Summaries, sameCounts), "rows: a key row decodes to another row")
	invariants.Assert(was.unsound || packIsSound(r, object.MaxOf(k.Database, r.Tombstone)), "rows: packed elements are out of order or miscounted")
}

// assertElementRow is assertKeyRow for an element.
func assertElementRow(e *object.ElementRow, row []byte) {
	var got object.ElementRow
	invariants.Assert(len(row) == e.EncodedLen() && got.DecodeRow(row) == nil, "rows: an element does not decode")
	same := got.Stamp == e.Stamp && (got.Key == nil) == (e.Key == nil)
	if same && e.Key != nil {
		same = sameFields(got.Key, e.Key)
	} else if same {
		same = got.Replaced == e.Replaced && got.Tombstone == e.Tombstone && bytes.Equal(got.Value, e.Value)
	}
	invariants.Assert(same, "rows: an element decodes to another element")
}

// sameFields compares the fields that replicas send each other.
func sameFields(a, b *object.KeyRow) bool {
	v, w := &a.Value, &b.Value
	return a.Tombstone == b.Tombstone && a.Expiry == b.Expiry && v.Stamp == w.Stamp && v.Replaced == w.Replaced && v.Kind == w.Kind && v.Len() == w.Len() &&
		(v.Kind != object.ValueBase || v.Int == w.Int) && (v.Kind != object.ValueBytes || bytes.Equal(v.Bytes, w.Bytes)) &&
		slices.Equal(a.Totals, b.Totals) && slices.Equal(a.Seen, b.Seen) && a.Version() == b.Version()
}

// sameCounts compares two summaries except for their bytes, which a packed row does not store.
func sameCounts(a, b object.Summary) bool {
	a.Bytes, a.Partial = b.Bytes, b.Partial
	return a == b
}

// packIsSound reports whether the packed elements of a row ascend, and agree with its summaries. It skips a summary whose floor is below
// clear, since the elements in between have left the pack.
func packIsSound(r *object.KeyRow, clear object.Stamp) bool {
	var last []byte
	for sub := range r.Packed.All() {
		if bytes.Compare(last, sub) >= 0 {
			return false
		}
		last = sub
	}
	return len(r.Packed) == 0 || !slices.ContainsFunc(r.Summaries, func(s object.Summary) bool { return !s.Floor.Before(clear) && !describes(s, r.Packed) })
}

// describes reports whether a summary has the count and the range of stamps of the packed elements of its kind.
func describes(s object.Summary, p object.Pack) bool {
	live := uint64(0)
	for sub, e := range p.All() {
		switch {
		case sub[0] != s.Kind || !s.Floor.Before(e.Stamp):
		case e.Stamp.Before(s.Oldest), s.Latest.Before(e.Stamp):
			return false
		case e.Alive(s.Floor, 0): // no packed element expires
			live++
		}
	}
	return live == s.Count
}
