package object

import "math"

// Era counts how often the time of a cluster was set back. It is the most significant part of an HLC, so stamps still ascend.
// See docs/design/clock.md.
type Era uint8

// timeBits is how many bits of HLC.Millis hold the time. They last until 2109.
const timeBits = 42

const (
	// LastEra has no successor.
	LastEra Era = MaxMillis >> timeBits

	lastTime = 1<<timeBits - 1
)

// At returns the era's first reading of a time in ms since the Unix epoch.
func (e Era) At(ms int64) HLC { return HLCOf(int64(e)<<timeBits | min(max(ms, 0), lastTime)) }

func (e Era) lastStamp(ms int64) Stamp {
	return Stamp{HLC: LastOf(e.At(ms).Millis()), Node: math.MaxUint64, Inc: math.MaxUint64}
}

// Era returns the reading's era.
func (h HLC) Era() Era { return Era(h.Millis() >> timeBits) }

// UnixMilli returns the reading's time in ms since the Unix epoch. A reading of a later era may have an earlier time.
func (h HLC) UnixMilli() int64 { return h.Millis() & lastTime }

// Clear returns the stamp up to which the expiry clears its key once it has passed: the last stamp of its millisecond.
func (e *Expiry) Clear() Stamp { return e.era().lastStamp(e.At) }

func (e *Expiry) era() Era { return e.Stamp.HLC.Era() + e.Carried }

// passedFor reports whether the expiry was written and has passed by the watermark g.
func (e *Expiry) passedFor(g HLC) bool {
	return e.Stamp.HLC <= g && expiryPassed(e.At, g) && e.era() <= g.Era()
}

// expiredAt reports whether the row's expiry has passed at now, or was outlived before the time went back.
func (r *KeyRow) expiredAt(now HLC) bool {
	e := &r.Expiry
	return expiryPassed(e.At, now) || e.At != 0 && e.era() < now.Era() && r.outlivesExpiry()
}

// outlivesExpiry reports whether the key was written after its expiry had passed. That expiry must never be pending again, because it would
// then end the new contents.
func (r *KeyRow) outlivesExpiry() bool {
	clear := r.Expiry.Clear()
	after := func(s Stamp) bool { return clear.Before(s) && expiryPassed(r.Expiry.At, s.HLC) }
	return after(r.Version()) || after(r.LatestElement()) || after(r.oldestElement()) // raiseLatest can hide the latest stamp
}

// carryExpiry makes a pending expiry of an earlier era cover a write that is stamped s. The write's own stamp would let the expiry undo a
// concurrent PERSIST, so the expiry's stamp grows by as little as possible.
func (k *KeyState) carryExpiry(s Stamp) {
	e := &k.Row.Expiry
	if s.HLC.Era() <= e.era() || !k.passed && k.ExpireAt() == 0 {
		return
	}
	if k.passed { // the write may replace the stamps that outlivesExpiry needs, so the expiry ends here
		k.keepShadowed()
		*e, k.dirty = Expiry{Stamp: e.Stamp}, true
		e.Stamp.Inc += Incarnation(LastEra) + 1 // above every carried form
		return
	}
	eras := s.HLC.Era() - e.era()
	e.Carried += eras
	e.Stamp.Inc += Incarnation(eras)
	k.dirty = true
}

// countedAhead reports whether the time has gone back behind the summary. Its count may then lack fields that had expired.
func (s *Summary) countedAhead(now HLC) bool {
	return s.Latest.HLC.Era() < now.Era() && s.Kind == SubHashField && s.Latest.HLC.UnixMilli() >= now.UnixMilli()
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

// raiseLatest makes Latest cover an element that was counted at now, so that countedAhead is false until the time goes back.
func (s *Summary) raiseLatest(e *ElementRow, now HLC) {
	was := s.Latest.HLC
	s.Latest = MaxOf(s.Latest, e.Stamp)
	if e.Key != nil && expiryPassed(e.Key.Expiry.At, now) {
		s.Latest = MaxOf(s.Latest, now.Era().lastStamp(e.Key.Expiry.At))
	}
	if s.countedAhead(now) {
		s.Latest = now.Era().lastStamp(0)
	}
	if era := s.Latest.HLC.Era(); era > was.Era() && s.Kind == SubHashField && was.UnixMilli() < now.UnixMilli() {
		s.Latest = MaxOf(s.Latest, era.lastStamp(was.UnixMilli())) // the count still lacks the fields that had expired by then
	}
}
