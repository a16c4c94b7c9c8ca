package object

import (
	"bytes"
	"fmt"

	"github.com/dchest/siphash"
)

// An element that counts or expires is a key row under its sub: it merges, expires and adds up as a key does. The key's clear stands above
// it where the database's stands above a key. An element that says nothing more than a plain one is stored as a plain one, on every
// replica: what is stored is a function of what was merged.

// keyed returns the element as a key row. A plain write is a SET: it clears what is older and ends the expiry. So is a removal, to no value.
func (e *ElementRow) keyed() KeyRow {
	switch {
	case e.Key != nil:
		return *e.Key
	case e.IsZero():
		return KeyRow{}
	}
	c := Change{Kind: ValueNone}
	if !e.Tombstone {
		c.setText(e.Value)
	}
	return KeyRow{
		Tombstone: e.Stamp.Below(), Expiry: Expiry{Stamp: e.Stamp},
		Value: Value{Stamp: e.Stamp, Replaced: e.Replaced, Kind: c.Kind, Int: c.Int, Bytes: c.Bytes},
	}
}

// elementOf returns a key row as an element, plain if it says nothing more than that.
func elementOf(r KeyRow) ElementRow {
	e, needsKey := withoutKey(&r)
	if needsKey {
		e.Key = new(r)
	}
	return e
}

// withoutKey is elementOf, but leaves it to the caller to point Key at the row. It may change the row.
func withoutKey(r *KeyRow) (_ ElementRow, needsKey bool) {
	v := &r.Value
	if r.IsZero() {
		return ElementRow{}, false
	}
	if r.Siblings != nil {
		return unionOf(r.Siblings.appendVersions(nil)), false
	}
	if !v.Stamp.IsZero() && r.Tombstone == v.Stamp.Below() && r.Expiry == (Expiry{Stamp: v.Stamp}) && len(r.Totals)+len(r.Seen) == 0 {
		e := ElementRow{Stamp: v.Stamp, Replaced: v.Replaced, Tombstone: v.Kind == ValueNone}
		if !e.Tombstone {
			e.Value = Text{IsInt: v.Kind == ValueBase, Int: v.Int, Bytes: v.Bytes}.Slice()
		}
		return e, false
	}
	if len(r.Totals) == 0 {
		r.Own = Stamp{}
	}
	latest := r.Version()
	for i := range r.Seen {
		latest = MaxOf(latest, r.Seen[i].Stamp)
	}
	return ElementRow{Stamp: latest}, true
}

// above returns what is left of an element's row under a clear of its key. Each part goes by its own stamp, but for what resets saw of a
// total: that goes by the total's name, so that it does not matter in which order the clear and the parts came. A writer that did not know
// of the clear may go on with a total from before it, which then counts in whole.
func (r KeyRow) above(clear Stamp) KeyRow {
	r.dropCovered(clear)
	if !clear.Before(r.Tombstone) && (r.Value.Stamp.IsZero() || r.Tombstone != r.Value.Stamp.Below()) {
		r.Tombstone = Stamp{}
	}
	if !clear.Before(r.Expiry.Stamp) {
		r.Expiry = Expiry{}
	}
	if !clear.Before(r.Own) {
		r.Own = Stamp{}
	}
	for i := range r.Seen {
		if clear.Before(r.Seen[i].Name) {
			r.Seen = r.Seen[i:] // they are sorted by name
			return r
		}
	}
	r.Seen = nil
	return r
}

// Under returns what is left of the element under a clear of its key.
func (e *ElementRow) Under(clear Stamp) ElementRow {
	var room *KeyRow
	if e.Key != nil {
		room = new(KeyRow)
	}
	return e.under(clear, room)
}

// under is Under with memory for the result's Key, which a plain element does not need.
func (e *ElementRow) under(clear Stamp, room *KeyRow) ElementRow {
	switch {
	case !clear.Before(e.Stamp):
		return ElementRow{}
	case e.Key == nil:
		return *e
	}
	*room = e.Key.above(clear)
	left, needsKey := withoutKey(room)
	if needsKey {
		left.Key = room
	}
	return left
}

// look returns the element as a key that is looked at, under what clears its own key at now.
func (r KeyRow) look(clear Stamp, now HLC) KeyState {
	k := KeyState{Row: r.above(clear), Database: clear}
	k.Look(now)
	return k
}

// onlyOwnClear reports whether nothing but its own tombstone hides a part of an element's row. It need not be copied for a look then.
func (r *KeyRow) onlyOwnClear(clear Stamp) bool { return clear.IsZero() && r.Expiry.At == 0 }

// Shown returns what the element shows at now, above the clear of its key that is in force. kind is the type byte of its sub.
func (e *ElementRow) Shown(kind byte, clear Stamp, now HLC) ([]byte, bool) {
	if e.Key == nil {
		if !e.plainAlive(clear) {
			return nil, false
		}
		return e.Value, true
	}
	if e.severalVersions() {
		return e.unitedBits(clear)
	}
	if kind == SubZSetMember && e.Key.onlyOwnClear(clear) {
		return e.Key.countedScore(e.Key.Tombstone)
	}
	k := e.Key.look(clear, now)
	if kind == SubZSetMember {
		return k.Row.countedScore(k.Clear)
	}
	t, ok := k.rowText()
	if !ok {
		return nil, false
	}
	return t.Slice(), true
}

// Alive reports whether the element shows at now above the clear of its key that is in force.
func (e *ElementRow) Alive(clear Stamp, now HLC) bool {
	if e.Key == nil {
		return e.plainAlive(clear)
	}
	if e.Key.onlyOwnClear(clear) {
		return e.Key.aliveAt(e.Key.Tombstone)
	}
	k := e.Key.look(clear, now)
	return k.Row.aliveAt(k.Clear)
}

// shownStamp returns the greatest stamp of what the element shows at now; zero when it shows nothing.
func (e *ElementRow) shownStamp(clear Stamp, now HLC) Stamp {
	switch {
	case !e.Alive(clear, now):
		return Stamp{}
	case e.Key == nil || e.severalVersions():
		return e.Stamp
	}
	k := e.Key.look(clear, now)
	return k.plainShown()
}

// ExpireAt returns when the element expires, in ms since the Unix epoch; 0 for never, and for an expiry that has passed.
func (e *ElementRow) ExpireAt(clear Stamp, now HLC) int64 {
	if e.Key == nil || e.Key.Expiry.At == 0 {
		return 0
	}
	k := e.Key.look(clear, now)
	return k.ExpireAt()
}

// stored reports whether the element holds something above the clear that only an expiry may hide.
func (e *ElementRow) stored(clear Stamp) bool { return e.Alive(clear, 0) }

// oldest returns the least stamp of the element's parts: a clear below it takes nothing of the element.
func (e *ElementRow) oldest() Stamp {
	r := e.Key
	if r == nil {
		return e.Stamp
	}
	if e.severalVersions() {
		return r.Siblings.Values[0].Stamp
	}
	least := e.Stamp
	lower := func(s Stamp) {
		if !s.IsZero() && s.Before(least) {
			least = s
		}
	}
	lower(r.Value.Stamp)
	lower(r.Expiry.Stamp)
	if r.Value.Stamp.IsZero() {
		lower(r.Tombstone)
	}
	for i := range r.Totals {
		lower(r.Totals[i].Stamp)
	}
	for i := range r.Seen {
		lower(r.Seen[i].Name)
	}
	return least
}

// mergeKeyed is Merge where one of the two counts or expires.
func (e *ElementRow) mergeKeyed(in *ElementRow) (lost bool, err error) {
	r, other := e.keyed(), in.keyed()
	if lost, err = r.Merge(&other); err != nil {
		return false, fmt.Errorf("merge element: %w", err)
	}
	*e = elementOf(r)
	return lost, nil
}

// Clone returns the row in memory of its own.
func (e *ElementRow) Clone() ElementRow {
	if e.severalVersions() {
		return unionOf(e.appendVersions(nil))
	}
	c := *e
	c.Value = bytes.Clone(e.Value)
	if e.Key != nil && e.Key.Value.Bytes != nil {
		key := *e.Key
		key.Value.Bytes = bytes.Clone(key.Value.Bytes)
		c.Key = &key
	}
	return c
}

// same reports whether a merge left an element as it was.
func (e *ElementRow) same(was *ElementRow) bool {
	if e.Key == nil || was.Key == nil {
		return e.Key == was.Key && e.Stamp == was.Stamp
	}
	return sameRow(e.Key, was.Key)
}

// changeElement makes a change on an element that counts or expires, or begins to.
func (k *KeyState) changeElement(e *ElementRow, c *Change, s Stamp) ElementRow {
	durable := MaxOf(k.Database, k.Row.Tombstone)
	f := KeyState{Row: e.keyed().above(durable), Database: durable, Lender: k.Lender}
	f.Look(s.HLC)
	f.Clear = MaxOf(f.Clear, k.Clear)
	own := *c
	own.Sub, own.Bytes, own.SetElement, own.DropElement, own.KeepTTL = nil, nil, false, false, false
	switch {
	case c.SetElement:
		own.Clear, own.SetExpiry = ClearOlder, !c.KeepTTL || f.ExpireAt() == 0
		own.setText(c.Bytes)
	case c.DropElement:
		own.Clear, own.SetExpiry, own.SetValue, own.Kind = ClearOlder, true, true, ValueNone
	}
	f.carryExpiry(s)
	f.applyFields(&own, s)
	if !durable.Before(s) { // the same operation has cleared the key: the element stays in the view, dead, as a plain one does
		return elementOf(f.Row)
	}
	return elementOf(f.Row.above(durable)) // what it has seen of totals that the clear covers, no other replica keeps
}

// collect returns the element without what is dead for good at the watermark g; clear is that of its key.
func (e *ElementRow) collect(clear Stamp, g HLC) ElementRow {
	if e.Key == nil {
		if e.Tombstone {
			return ElementRow{}
		}
		return *e
	}
	r := e.Key.above(clear)
	if c := r.CollectClear(clear, g); r.Expiry.At != 0 && c == r.Expiry.Clear() {
		r.Tombstone, r.Expiry = MaxOf(r.Tombstone, c), Expiry{}
	}
	if r.Collect(clear, g) {
		return ElementRow{}
	}
	if v := r.Value.Stamp; r.Expiry.At == 0 && r.Expiry.Stamp.HLC <= g && !v.IsZero() {
		r.Expiry = Expiry{Stamp: v} // nobody has an older one
	}
	return elementOf(r)
}

// hashElement returns the keyed hash of one version of an element, as summaries add it up: of all that is above the clear.
func (s *Secret) hashElement(sub []byte, e *ElementRow, clear Stamp) uint64 {
	if e.Key == nil {
		return s.ElementHash(sub, e.Stamp)
	}
	var key KeyRow
	left := e.under(clear, &key)
	if left.Key == nil {
		return s.ElementHash(sub, left.Stamp)
	}
	var room [digestRoom]byte
	return siphash.Hash(s.K0, ^s.K1, append(left.Key.AppendCanonical(room[:0]), sub...))
}

// AppendWireRow appends the encoded row without its local fields.
func (e *ElementRow) AppendWireRow(dst []byte) []byte {
	if e.Key != nil {
		return e.Key.AppendWireRow(dst)
	}
	return e.AppendRow(dst)
}

// LocalFree reports that the row holds no local field.
func (e *ElementRow) LocalFree() bool { return e.Key == nil || e.Key.LocalFree() }

// decodeKeyed is DecodeRow for the row of an element that counts, expires or has several versions.
func (e *ElementRow) decodeKeyed(row []byte) error {
	var r KeyRow
	if err := r.DecodeRow(row); err != nil {
		return err
	}
	if r.Siblings != nil && r.holdsVersions() {
		*e = ElementRow{Stamp: r.Siblings.Updated, Key: &KeyRow{Siblings: r.Siblings}}
		return nil
	}
	v := r.Value.Stamp
	cleared := v.IsZero() || v.Inc != 0 && r.Tombstone == v.Below() // a value clears all below it; no node has incarnation 0
	unstamped := r.Expiry.At != 0 && r.Expiry.Stamp.IsZero()
	if r.HasElements || len(r.Summaries) > 0 || r.Siblings != nil || r.Value.Unloaded != 0 || !cleared || unstamped || len(r.Totals) == 0 && !r.Own.IsZero() {
		return fmt.Errorf("%w: no row of an element", ErrCorrupt)
	}
	if *e = elementOf(r); e.Key == nil {
		return fmt.Errorf("%w: a plain element as a key row", ErrCorrupt)
	}
	return nil
}
