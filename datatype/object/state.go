package object

import (
	"slices"

	"github.com/rondokv/rondo/internal/invariants"
)

// StripLocal empties the row's local fields.
func (r *KeyRow) StripLocal() {
	r.Own, r.HasElements, r.Indexed, r.Packed, r.Summaries, r.Dead = Stamp{}, false, false, nil, nil, nil
}

// Settle marks k as stored: nothing in it is dirty.
func (k *KeyState) Settle() {
	k.dirty, k.bare, k.rankChange, k.changes = false, false, [rankSlots]uint64{}, nil
	k.lapses, k.unlisted = nil, encodesExpires(k.Row.Summaries)
	k.ranked = k.rankedFloor()
	for i := range k.Elements {
		k.Elements[i].dirty = false
	}
}

// Merge takes over everything that in has and k lacks: the database's tombstone, the key row and the elements. Changed rows are
// dirty. lost describes the losses that KeyRow.Merge and ElementRow.Merge report, and is nil if there are none. The error is theirs
// too. After an error k may be merged in part. Call Look again afterwards.
func (k *KeyState) Merge(in *KeyState) (lost *Loss, err error) {
	k.Database = MaxOf(k.Database, in.Database)
	was := k.Row
	some, err := k.Row.Merge(&in.Row)
	if err != nil {
		return nil, err
	}
	if some {
		lost = keyLoss(&was, &in.Row)
	}
	k.dirty = k.dirty || !sameRow(&was, &k.Row)
	k.Look(k.now)
	if len(in.Elements) == 0 {
		return lost, nil
	}
	k.copySummaries()
	if k.Track {
		k.changes = slices.Grow(k.changes, len(in.Elements))
	}
	var added *[]ElementState
	if len(in.Elements) >= manyInserts {
		added = new(make([]ElementState, 0, max(len(in.Elements)-len(k.Elements), 0)))
		defer func() { k.insertSorted(*added) }()
	}
	for i := range in.Elements {
		e := &in.Elements[i]
		gone, err := k.mergeElement(e.Sub, &e.Row, added)
		if err != nil {
			return nil, err
		}
		lost = lost.plus(gone)
	}
	return lost, nil
}

// MergeElement takes over one element row; sub and the row's value are kept. It ignores an element that a clear covers, since
// that is dead wherever the clear is known. REQUIRES: the key row and Database were merged before.
func (k *KeyState) MergeElement(sub []byte, in *ElementRow) (lost *Loss, err error) {
	k.copySummaries()
	return k.mergeElement(sub, in, nil)
}

// mergeElement is MergeElement. If added is not nil, an element that the view lacks is appended to it instead of being inserted.
// REQUIRES: copySummaries was called.
func (k *KeyState) mergeElement(sub []byte, in *ElementRow, added *[]ElementState) (lost *Loss, err error) {
	clear := MaxOf(k.Database, k.Row.Tombstone)
	if in.IsZero() || !clear.Before(in.Stamp) {
		return nil, nil
	}
	if in.Key != nil {
		wire := in.Key.Wire()
		left := elementOf(wire.above(clear))
		in = &left
	}
	k.holdElements(sub[0])
	i, ok := k.FindElement(sub)
	if !ok {
		if e := (ElementState{Sub: sub, Row: *in, dirty: true}); added != nil {
			*added = append(*added, e)
		} else {
			*k.InsertElement(i, sub) = e
		}
		k.summarizeInPlace(sub, nil, in)
		return nil, nil
	}
	e := &k.Elements[i]
	was, next := e.Row, e.Row
	if was.Key != nil || in.Key != nil || kinds[sub[0]].union {
		next = was.Under(clear)
	}
	mine := next
	some, err := next.MergeAs(sub[0], in)
	if err != nil {
		return nil, err
	}
	if invariants.Enabled {
		next.assertLatest(&mine, in)
	}
	if some && clear.Before(was.Stamp) {
		lost = elementLoss(sub, &mine, in)
	}
	if e.Row = next; !next.same(&was) {
		k.changed(e, &was)
		k.summarizeInPlace(sub, &was, &e.Row)
	}
	return lost, nil
}

// sameRow reports whether a merge left a row as it was. Values need no look: equal stamps mean equal bytes.
func sameRow(a, b *KeyRow) bool {
	return a.Tombstone == b.Tombstone && a.Expiry == b.Expiry && a.Value.Stamp == b.Value.Stamp && a.Own == b.Own &&
		slices.Equal(a.Totals, b.Totals) && slices.Equal(a.Seen, b.Seen) && sameSiblings(a.Siblings, b.Siblings)
}

func sameSiblings(a, b *SiblingSet) bool {
	if a == b || a == nil || b == nil {
		return a == b
	}
	return a.Updated == b.Updated && slices.Equal(a.Context, b.Context) &&
		slices.EqualFunc(a.Values, b.Values, func(v, w Sibling) bool { return v.Dot == w.Dot })
}
