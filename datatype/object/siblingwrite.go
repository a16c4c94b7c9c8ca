package object

// changesSiblings reports whether a change of the key row is an update among siblings. Under the rule that is true of every write of a string,
// and of the deletion of anything but a collection.
func (k *KeyState) changesSiblings(c *Change) bool {
	switch {
	case c.PutSibling || c.DropSiblings:
		return true
	case !k.KeepsSiblings:
		return false
	case c.Clear == ClearAll:
		shown := k.Type()
		return shown == TypeNone || shown == TypeString
	}
	return c.SetValue && c.Kind != ValueNone
}

// siblingUpdate returns a change for which changesSiblings holds as PutSibling or DropSiblings.
func siblingUpdate(c *Change) Change {
	switch {
	case c.PutSibling || c.DropSiblings:
		return *c
	case c.Clear == ClearAll:
		return Change{DropSiblings: true, SetExpiry: true}
	}
	value := Text{IsInt: c.Kind == ValueBase, Int: c.Int, Bytes: c.Bytes}
	return Change{PutSibling: true, Bytes: value.Slice(), SetExpiry: c.SetExpiry, ExpireAt: c.ExpireAt}
}

// applySiblings makes one update among siblings. A plain value or counter written before the key had siblings is removed if the
// writer had seen it.
func (k *KeyState) applySiblings(c *Change, s Stamp) {
	r := &k.Row
	k.dirty = true
	endsElements := k.KeepsSiblings && r.HasElements && (c.PutSibling || !c.HasContext || k.Type() == TypeString)
	if c.SetExpiry {
		k.keepShadowed()
		r.Expiry = Expiry{Stamp: s, At: c.ExpireAt}
	} else if k.forgetsTTL(s) {
		r.Expiry = Expiry{Stamp: s}
	}
	if plain := k.plainShown(); !plain.IsZero() && (!c.HasContext || covers(c.Context, Dot{Actor: plain})) {
		r.seeTotals(k.Clear, s, s, false)
		r.Value = Value{Stamp: s, Replaced: k.replaced(r.Value.Stamp, r.Value.Replaced, s)}
	}
	r.updateSiblings(c, s, k.writerOf(s))
	if endsElements {
		k.clearElements(s)
	}
	r.dropCovered(MaxOf(k.Database, r.Tombstone))
}

// clearElements ends the collection that a string replaces. The tombstone is raised only to the latest element, since it also deletes all older
// siblings on other replicas. If it would delete a value in this row, the elements stay hidden until a later update.
func (k *KeyState) clearElements(s Stamp) {
	r := &k.Row
	clear := r.LatestElement()
	for i := range k.Elements {
		clear = MaxOf(clear, k.Elements[i].Row.Stamp)
	}
	if !clear.Before(s) {
		clear = s.Below()
	}
	if !MaxOf(k.Database, r.Tombstone).Before(clear) {
		return
	}
	for _, v := range k.LiveSiblings() {
		if !clear.Before(v.Stamp) {
			return
		}
	}
	r.Tombstone = clear
	k.bare = k.bare || len(r.Summaries) > 0
}

// endSiblings removes the siblings of a key before a plain value or an increment is written. Otherwise they would show again when that value is
// removed. An increment starts from the value that the key showed.
func (k *KeyState) endSiblings(c *Change, s Stamp) {
	r := &k.Row
	if v := k.siblingShown(); c.Add && v != nil && k.plainShown().Before(v.Stamp) {
		var base Change
		base.setText(v.Bytes)
		r.seeTotals(k.Clear, s, s, false)
		r.Value = Value{Stamp: s, Replaced: k.replaced(r.Value.Stamp, r.Value.Replaced, s), Kind: base.Kind, Int: base.Int, Bytes: base.Bytes}
	}
	r.updateSiblings(&Change{DropSiblings: true}, s, s)
}
