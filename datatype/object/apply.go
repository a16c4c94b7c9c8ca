package object

import "slices"

// Apply makes change c, stamped s, on the key as it is in k, and marks what it changed dirty: the key row, or one element.
// REQUIRES: s is after every stamp in k but those of the same operation, and k.Look(s.HLC) was called since k last changed.
func (k *KeyState) Apply(c *Change, s Stamp) {
	if c.SetExpiry && expiryPassed(c.ExpireAt, s.HLC) {
		// Stamped above its own expiry: what is to be shadowed would be younger than what shadows it.
		late := deletion(c)
		c = &late
	}
	if k.Unread && c.Clear == ClearAll { // an expiry in the past. The row stays an overwrite, which may be deferred
		c = &Change{Clear: ClearOlder, SetValue: true, SetExpiry: true}
	}
	k.carryExpiry(s)
	switch {
	case c.EndExpiry:
		k.endElementExpiry(c.Sub)
	case c.retire:
		k.retireElement(c.Sub)
	case len(c.Sub) > 0:
		k.applyElement(c, s)
	case k.changesSiblings(c):
		update := siblingUpdate(c)
		k.applySiblings(&update, s)
	default:
		if set := k.Row.Siblings; set != nil && len(set.Values) > 0 && c.Clear == ClearNone && (c.SetValue || c.Add) {
			k.endSiblings(c, s)
		}
		k.applyFields(c, s)
	}
	k.Look(s.HLC)
	if c.Bulk != nil || k.Fill != nil {
		k.applyFill(c, s)
	}
}

// deletion returns the change that c becomes when its expiry lies in the past.
func deletion(c *Change) Change {
	if len(c.Sub) > 0 {
		return Change{DropElement: true, Sub: c.Sub}
	}
	return Change{Clear: ClearAll}
}

func (k *KeyState) applyFields(c *Change, s Stamp) {
	r := &k.Row
	k.dirty = true
	replaced := k.replaced(r.Value.Stamp, r.Value.Replaced, s)
	forgetTTL := !c.SetExpiry && k.forgetsTTL(s)
	if c.SetExpiry || c.Clear == ClearAll {
		k.keepShadowed()
	}
	if c.SetValue || c.Clear != ClearNone {
		r.seeTotals(k.Clear, s, k.writerOf(s), c.Clear != ClearNone)
	}
	switch c.Clear {
	case ClearAll:
		r.Tombstone = s
		r.Expiry = Expiry{Stamp: s}
	case ClearOlder:
		r.Tombstone = MaxOf(r.Tombstone, s.Below())
	}
	if c.SetValue {
		r.Value = Value{Stamp: s, Replaced: replaced, Kind: c.Kind, Int: c.Int, Bytes: c.Bytes}
	}
	if c.Add {
		r.increment(c.Int, s, k.writerOf(s), k.Clear)
	}
	if c.SetExpiry || forgetTTL {
		r.Expiry = Expiry{Stamp: s, At: c.ExpireAt}
	}
	if c.Clear != ClearNone && len(r.Summaries) > 0 && !r.Tombstone.Before(r.LatestElement()) {
		k.bare = true
	}
	r.dropCovered(MaxOf(k.Database, r.Tombstone))
}

// keepShadowed raises the tombstone to an expiry that has passed, before the expiry changes: what the old one hid must stay
// hidden.
func (k *KeyState) keepShadowed() {
	if k.passed {
		k.Row.Tombstone = MaxOf(k.Row.Tombstone, k.Row.Expiry.Clear())
	}
}

// forgetsTTL reports whether a write stamped s finds nothing alive but an expiry that has not passed. The write then ends the
// expiry, unless the same operation wrote it.
func (k *KeyState) forgetsTTL(s Stamp) bool {
	return k.ExpireAt() != 0 && k.Row.Expiry.Stamp.Before(s) && !k.Exists()
}

// replaced returns the latest stamp that the writer of s knew at this place: that of the old value, or of a clear above it.
func (k *KeyState) replaced(there, its, s Stamp) Stamp {
	if k.Unread {
		return unreadMark(s)
	}
	if there == s {
		return its // an earlier change of the same operation
	}
	return MaxOf(there, MaxOf(k.Database, k.Row.Tombstone))
}

// applyElement writes one element. What a clear covers stays in the view, dead.
func (k *KeyState) applyElement(c *Change, s Stamp) {
	r := &k.Row
	if k.forgetsTTL(s) {
		r.Expiry, k.dirty = Expiry{Stamp: s}, true
	}
	k.holdElements(c.Sub[0])
	i, ok := k.FindElement(c.Sub)
	if !ok {
		k.InsertElement(i, c.Sub)
	}
	e := &k.Elements[i]
	was, union := e.Row, kinds[c.Sub[0]].union
	if !union && (was.Key != nil || c.Add || c.SetExpiry) {
		e.Row = k.changeElement(&was, c, s)
	} else {
		replaced := k.replaced(e.Row.Stamp, e.Row.Replaced, s)
		e.Row = ElementRow{Stamp: s, Replaced: replaced, Tombstone: c.DropElement}
		if c.SetElement {
			e.Row.Value = c.Bytes
		}
		if union {
			e.Row = was.withVersion(e.Row, MaxOf(k.Database, r.Tombstone))
		}
	}
	k.changed(e, &was)
	k.summarize(c.Sub, &was, &e.Row)
}

// Dirty reports whether Apply changed the key row.
func (k *KeyState) Dirty() bool { return k.dirty }

// seeTotals records that a reset stamped s saw the live totals. Where it also clears them nothing need be said of the writer's own: it will not go
// on with one. So a counter that one node resets again and again does not grow.
func (r *KeyRow) seeTotals(clear, s, writer Stamp, clears bool) {
	if len(r.Totals) == 0 {
		return
	}
	seen := make([]Seen, len(r.Seen), len(r.Seen)+len(r.Totals))
	copy(seen, r.Seen)
	for i := range r.Totals {
		t := &r.Totals[i]
		if !clear.Before(t.Stamp) || clears && t.Name.Node == writer.Node && t.Name.Inc == writer.Inc {
			continue
		}
		seen = putSeen(seen, Seen{Name: t.Name, N: t.N, Sum: t.Sum, Stamp: s})
	}
	r.Seen = seen
	r.Own = Stamp{}
}

// increment adds to the writer's own total. It begins a new total unless the present one is alive, unseen by resets, of this
// incarnation, and has room for the sum.
func (r *KeyRow) increment(by int64, s, writer, clear Stamp) {
	totals := make([]Total, len(r.Totals), len(r.Totals)+1)
	copy(totals, r.Totals)
	r.Totals = totals
	if !r.Own.IsZero() && r.Own.Node == writer.Node && r.Own.Inc == writer.Inc {
		_, seen := findTotal(r.Seen, r.Own)
		if i, ok := findTotal(totals, r.Own); ok && !seen && clear.Before(totals[i].Stamp) {
			if sum := totals[i].Sum + by; (sum > by) == (totals[i].Sum > 0) {
				totals[i] = Total{Name: r.Own, N: totals[i].N + 1, Sum: sum, Stamp: s}
				return
			}
		}
	}
	// The total of a lent key is named as if its primary had begun it, so that the primary can continue it. The name is unique: the primary
	// does not write a locked key, and its clock has passed s when the lock ends with a commit.
	name := Stamp{HLC: s.HLC, Node: writer.Node, Inc: writer.Inc}
	i, _ := findTotal(totals, name)
	r.Totals, r.Own = slices.Insert(totals, i, Total{Name: name, N: 1, Sum: by, Stamp: s}), name
}
