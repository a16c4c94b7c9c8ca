package object

import "slices"

// dropCovered removes what a clear covers for good. REQUIRES: clear is the database's or the key's tombstone. A passed expiry
// does not qualify, since this replica may have missed that it was lifted.
func (r *KeyRow) dropCovered(clear Stamp) {
	if !clear.Before(r.Value.Stamp) {
		r.Value = Value{}
	}
	if r.Siblings != nil {
		r.Siblings = r.Siblings.above(clear)
	}
	if covered := func(t Total) bool { return !clear.Before(t.Stamp) }; slices.ContainsFunc(r.Totals, covered) {
		r.Totals = slices.DeleteFunc(slices.Clone(r.Totals), covered)
	}
}

// CollectClear returns the stamp up to which everything of the key may be removed at the watermark g: the latest tombstone, or an
// expiry that has passed. It is zero if that is itself after g.
func (r *KeyRow) CollectClear(database Stamp, g HLC) Stamp {
	clear := MaxOf(database, r.Tombstone)
	if r.Expiry.passedFor(g) && database.Before(r.Expiry.Stamp) {
		clear = MaxOf(clear, r.Expiry.Clear())
	}
	if clear.HLC > g {
		return Stamp{}
	}
	return clear
}

// Collect removes what is dead because of something stamped at or before the watermark g. It is a pure function of the row and g.
// It reports whether the whole row may be removed. That is never so while elements may be stored, because the tombstone keeps
// them dead. REQUIRES: every replica of the partition has all writes up to g.
func (r *KeyRow) Collect(database Stamp, g HLC) bool {
	clear := r.CollectClear(database, g)
	if clear.IsZero() && MaxOf(database, r.Tombstone).HLC > g {
		return false
	}
	r.dropCovered(clear)
	r.dropSeen(g)
	r.dropContext(g)
	if r.HasElements || r.Siblings != nil || r.aliveAt(clear) || len(r.Seen) > 0 || r.Value.Stamp.HLC > g {
		return false
	}
	if !database.Before(r.Expiry.Stamp) {
		return true
	}
	// An expiry that has not passed keeps its row, and so does a PERSIST that not every replica has.
	return r.Expiry.Stamp.HLC <= g && (r.Expiry.At == 0 || r.Expiry.passedFor(g))
}

// dropContext removes the context of siblings that are all gone. The row's own actor goes with it, since its next write would
// begin again at one. The name of an own total stays.
func (r *KeyRow) dropContext(g HLC) {
	if r.Siblings == nil || len(r.Siblings.Values) > 0 || r.Siblings.Updated.HLC > g {
		return
	}
	r.Siblings = nil
	if _, ok := findTotal(r.Totals, r.Own); !ok {
		r.Own = Stamp{}
	}
}

// dropSeen removes seen entries whose totals are gone or completely seen, together with those totals. An entry must stay until
// every replica has the reset that saw the total; otherwise a replica that only has the total would bring it back.
func (r *KeyRow) dropSeen(g HLC) {
	if len(r.Seen) == 0 {
		return
	}
	var totals []Total
	var seen []Seen
	for _, t := range r.Totals {
		if i, ok := findTotal(r.Seen, t.Name); ok && r.Seen[i].N >= t.N && r.Seen[i].Stamp.HLC <= g {
			continue
		}
		totals = append(totals, t)
	}
	for _, s := range r.Seen {
		if _, ok := findTotal(totals, s.Name); ok || s.Stamp.HLC > g {
			seen = append(seen, s)
		}
	}
	r.Totals, r.Seen = totals, seen
}

// gone reports whether nothing of the row is alive and all replicas have agreed, up to g, to forget why. An expiry that has passed is no reason:
// first somebody makes a tombstone of it. The row is as it is sent.
func (r *KeyRow) gone(database Stamp, g HLC) bool {
	if g == 0 || r.Value.Kind != ValueNone || r.Expiry.At != 0 {
		return false
	}
	w := *r
	return w.Collect(database, g)
}

// Left returns what of the row other replicas need: no local fields, nothing that a clear covers, and nothing at all where all replicas have
// agreed, up to g, to forget it.
func (r *KeyRow) Left(database Stamp, g HLC) KeyRow {
	w := r.uncovered(database)
	if !r.HasElements && w.gone(database, g) {
		return KeyRow{}
	}
	return w
}

// uncovered returns the row without its local fields, and without what its own tombstone or that of the database covers.
func (r *KeyRow) uncovered(database Stamp) KeyRow {
	w := r.Wire()
	if !database.Before(w.Tombstone) {
		w.Tombstone = Stamp{}
	}
	if !database.Before(w.Expiry.Stamp) {
		w.Expiry = Expiry{}
	}
	w.dropCovered(MaxOf(database, w.Tombstone))
	return w
}

// gone is KeyRow's for an element.
func (e *ElementRow) gone(g HLC) bool { return e.Key == nil && e.Tombstone && e.Stamp.HLC <= g }

// Forgotten reports whether an element's stored row may go: all replicas have agreed, up to g, to forget the tombstone that it is, or the clear
// of its key that covers it.
func (e *ElementRow) Forgotten(clear Stamp, g HLC) bool {
	return e.gone(g) || clear.HLC <= g && !clear.Before(e.Stamp)
}

// Left is KeyRow's for an element; clear is that of its key.
func (e *ElementRow) Left(clear Stamp, g HLC) ElementRow {
	left := e.Under(clear)
	if left.gone(g) {
		return ElementRow{}
	}
	return left
}

// Forget removes from the elements of the view the tombstones that all replicas have agreed, up to g, to forget, and reports whether there were
// any. REQUIRES: all elements are in the view.
func (k *KeyState) Forget(g HLC) (some bool) {
	for i := range k.Elements {
		if e := &k.Elements[i]; e.Row.gone(g) {
			was := e.Row
			e.Row, e.dirty, some = ElementRow{}, true, true
			k.summarize(e.Sub, &was, nil)
		}
	}
	return some
}
