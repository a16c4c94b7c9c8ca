package object

// These are the rules for expiries and counts when the time goes back. See "Expiries" in docs/design/clock.md.

// Clear returns the stamp up to which the expiry clears its key once it has passed: the last stamp of its millisecond.
func (e *Expiry) Clear() Stamp { return e.era().lastStamp(e.At) }

// era returns the era whose writes the expiry covers.
func (e *Expiry) era() EraID {
	if e.Carried != 0 {
		return (e.Stamp.HLC.Era() + e.Carried).ID()
	}
	return max(e.Stamp.HLC.EraID(), e.CarriedTo)
}

// raise returns what carrying has added to the incarnation of the expiry's stamp.
func (e *Expiry) raise() Incarnation { return Incarnation(e.Carried) + Incarnation(e.CarriedTo) }

// passedFor reports whether the expiry was written and has passed by the watermark g.
func (e *Expiry) passedFor(g HLC) bool {
	return e.Stamp.HLC <= g && expiryPassed(e.At, g) && e.era() <= g.EraID()
}

// expiredAt reports whether the row's expiry has passed at now, or was outlived before the time went back.
func (r *KeyRow) expiredAt(now HLC) bool {
	e := &r.Expiry
	return expiryPassed(e.At, now) || e.At != 0 && e.era() < now.EraID() && r.outlivesExpiry()
}

// outlivesExpiry reports whether the key was written after its expiry had passed. That expiry must never be pending again, because it would
// then end the new contents.
func (r *KeyRow) outlivesExpiry() bool {
	clear := r.Expiry.Clear()
	after := func(s Stamp) bool { return clear.Before(s) && expiryPassed(r.Expiry.At, s.HLC) }
	return after(r.Version()) || after(r.LatestElement()) || after(r.oldestElement()) // raiseLatest can hide the latest stamp
}

// outlivedBy reports whether an element shows that the key's expiry had passed before the time went back, although Look has not found that.
// A write of the expiry's era can arrive after the correction.
func (k *KeyState) outlivedBy(el *ElementRow) bool {
	e := &k.Row.Expiry
	return e.At != 0 && !k.passed && el != nil && e.era() < k.now.EraID() && el.Stamp.HLC.EraID() == e.era() && e.Clear().Before(el.Stamp)
}

// carryExpiry makes a pending expiry of an earlier era cover a write that is stamped s. The write's own stamp would let the expiry undo a
// concurrent PERSIST, so the expiry's stamp grows by as little as possible.
func (k *KeyState) carryExpiry(s Stamp) {
	e := &k.Row.Expiry
	if s.HLC.EraID() <= e.era() || !k.passed && k.ExpireAt() == 0 {
		return
	}
	if k.passed { // the write may replace the stamps that outlivesExpiry needs, so the expiry ends here
		k.keepShadowed()
		*e, k.dirty = Expiry{Stamp: e.Stamp}, true
		e.Stamp.Inc += maxEraID + 1 // above every carried form
		return
	}
	e.Stamp.Inc -= e.raise()
	if to := s.HLC.EraID(); to.Narrow() || e.era().Narrow() || e.CarriedTo != 0 {
		e.Carried, e.CarriedTo = 0, to
	} else {
		e.Carried = s.HLC.Era() - e.Stamp.HLC.Era()
	}
	e.Stamp.Inc += e.raise()
	k.dirty = true
}

// countedAhead reports whether the time has gone back behind the summary. Its count may then lack fields that had expired.
func (s *Summary) countedAhead(now HLC) bool {
	return s.Latest.HLC.EraID() < now.EraID() && s.Kind == SubHashField && s.Latest.HLC.UnixMilli() >= now.UnixMilli()
}

// countedAhead is true in an evaluation only if the time has gone back since the key was loaded, such as by another node.
func (k *KeyState) countedAhead() bool {
	for i := range k.Row.Summaries {
		if k.Row.Summaries[i].countedAhead(k.now) {
			return true
		}
	}
	return false
}

// raiseLatest makes Latest cover the stamp and the expiry of an element that was counted at now, so that countedAhead is false until the time
// goes back.
func (s *Summary) raiseLatest(stamp Stamp, expiry int64, now HLC) {
	was := s.Latest.HLC
	s.Latest = MaxOf(s.Latest, stamp)
	if expiryPassed(expiry, now) {
		s.Latest = MaxOf(s.Latest, now.EraID().lastStamp(expiry))
	}
	if s.countedAhead(now) {
		s.Latest = now.EraID().lastStamp(0)
	}
	if era := s.Latest.HLC.EraID(); era > was.EraID() && s.Kind == SubHashField && was.UnixMilli() < now.UnixMilli() {
		s.Latest = MaxOf(s.Latest, era.lastStamp(was.UnixMilli())) // the count still lacks the fields that had expired by then
	}
}
