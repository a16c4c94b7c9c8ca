package object

// An expiry that has passed only hides data, because a replica may have missed that it was moved. The key's primary reads the key at QUORUM and
// then replaces the expiry with a tombstone, which deletion rounds can purge.

// ExpiryPassed reports whether the key has an expiry that has passed at the time of Look and was not replaced with a tombstone yet.
func (k *KeyState) ExpiryPassed() bool { return k.passed }

// LastValues says which expired keys report their last value. Any goroutine may call it.
type LastValues interface {
	// LastValueLimit returns the most bytes of a key's value; 0 if the value is not wanted.
	LastValueLimit(key KeyRef) int
}

// BeforeExpiry returns a copy of an expired string or hash, as it was in its last millisecond. It returns nil for another type, and for a
// value that is known to exceed limit bytes. It also returns nil if the view lacks the value, and LackingPages then asks for it.
// REQUIRES: HidesExpired.
func (k *KeyState) BeforeExpiry(limit int) *KeyState {
	was, complete := new(*k), k.AllElements && !k.LiveOnly
	if was.IgnoresExpiry = true; complete {
		was.Row.Summaries = nil // a merge may have counted under the expiry
	}
	was.Look(k.now.EraID().At(k.Row.Expiry.At))
	var least int64
	switch paged := Paged(was); {
	case paged && complete:
		_, n := PagedLen(was)
		least = int64(n)
	case paged:
		pages, _ := was.Counted(SubStringPage)
		least = pages.Bytes - PageSize
	case was.Type() == TypeHash:
		fields, _ := was.Counted(SubHashField)
		least = max(fields.Bytes-int64(fields.Count), int64(fields.Count)-1) // a sub has one byte more than its name
	case was.Type() == TypeString:
		least, complete = int64(was.UnloadedLen()), true
	default:
		return nil
	}
	switch {
	case least > int64(limit):
	case !complete:
		k.lacksPages = true
	case was.UnloadedLen() > 0:
		k.lacksString = true
	default:
		return was
	}
	return nil
}

// ElementExpiryPassed is ExpiryPassed for an element in the view.
func (k *KeyState) ElementExpiryPassed(sub []byte) bool {
	i, ok := k.FindElement(sub)
	if !ok {
		return false
	}
	_, passed := k.Elements[i].Row.ExpiryTombstone(k.Clear, k.now)
	return passed
}

// ExpiryTombstone returns the tombstone that replaces the element's expiry, if that is above the clear of its key and has passed at now.
//
// The tombstone has the last stamp of the expiry's millisecond, not the stamp of the operation that writes it. So it covers exactly what the
// expiry hid: a later write that the operation has not seen survives, and two nodes that both write it write the same row.
func (e *ElementRow) ExpiryTombstone(clear Stamp, now HLC) (ElementRow, bool) {
	if e.Key == nil || !e.Key.expiredAt(now) || !clear.Before(e.Key.Expiry.Stamp) {
		return ElementRow{}, false
	}
	return tombstoneAt(e.Key.Expiry.Clear()), true
}

// tombstoneAt returns a tombstone that is a function of its stamp.
func tombstoneAt(at Stamp) ElementRow {
	return ElementRow{Stamp: at, Replaced: at.Below(), Tombstone: true}
}

// retireElement deletes an element as if it had expired in the millisecond of its write.
func (k *KeyState) retireElement(sub []byte) {
	if i, ok := k.FindElement(sub); ok {
		written := k.Elements[i].Row.Stamp.HLC
		tombstone := tombstoneAt(written.EraID().lastStamp(written.UnixMilli()))
		_, _ = k.MergeElement(sub, &tombstone) // it cannot fail: see endElementExpiry
	}
}

// endElementExpiry replaces the expiry of an element with its tombstone, if it has passed.
func (k *KeyState) endElementExpiry(sub []byte) {
	i, ok := k.FindElement(sub)
	if !ok {
		return
	}
	if tombstone, passed := k.Elements[i].Row.ExpiryTombstone(k.Clear, k.now); passed {
		// A merge fails only for different rows with one stamp, and this row is a function of its stamp.
		_, _ = k.MergeElement(sub, &tombstone)
	}
}

// DropCoveredExpiry removes an expiry that the tombstone of the database covers, and the value that it covers. It reports whether there was
// such an expiry.
func (r *KeyRow) DropCoveredExpiry(database Stamp) bool {
	if r.Expiry.At == 0 || database.Before(r.Expiry.Stamp) {
		return false
	}
	r.Expiry = Expiry{}
	r.dropCovered(database)
	return true
}
