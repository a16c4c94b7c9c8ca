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

// carryExpiry makes a pending expiry of an earlier era cover a write that is stamped s. The write's own stamp would let the expiry undo a
// concurrent PERSIST, so the expiry's stamp grows by as little as possible.
func (k *KeyState) carryExpiry(s Stamp) {
	e := &k.Row.Expiry
	if s.HLC.Era() <= e.era() || k.ExpireAt() == 0 {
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

// raiseLatest makes Latest cover an element that was counted at now, so that countedAhead is false until the time goes back.
func (s *Summary) raiseLatest(e *ElementRow, now HLC) {
	s.Latest = MaxOf(s.Latest, e.Stamp)
	if e.Key != nil && expiryPassed(e.Key.Expiry.At, now) {
		s.Latest = MaxOf(s.Latest, now.Era().lastStamp(e.Key.Expiry.At))
	}
	if s.countedAhead(now) {
		s.Latest = now.Era().lastStamp(0)
	}
}
