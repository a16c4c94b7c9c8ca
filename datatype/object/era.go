package object

import "math"

// Era is the six most significant bits of an HLC. They name a wide era, or the narrow eras just below it. Most code needs EraID.
type Era uint8

// EraID names an era. Each time that a cluster's time is set back, a later era begins, so stamps still ascend.
// Later eras have greater ids, and the first has the id 0. See "Eras" in docs/design/clock.md.
//
//	reading of a wide era     | Era: 6 bits | ms since 1970: 42 bits                    | counter: 16 bits |
//	reading of a narrow era   | Era: 6 bits | number: 8 bits | ms since 2020: 41 bits   | counter: 9 bits  |
//
// A narrow era takes readings that its wide era has for times before 2020. No wide era but the first has ever issued them.
// An id is the first 14 bits of the era's readings; a wide era's is that of its first reading.
type EraID uint16

// The limits of eras. Every era can hold the times from FirstEraTime in 2020 to LastEraTime in 2089, in ms since the Unix epoch.
const (
	FirstEraTime = 1_577_836_800_000
	LastEraTime  = FirstEraTime + 1<<narrowTimeBits - 1

	// FirstNarrowEra is the least Era that has narrow eras.
	FirstNarrowEra = 16
	// LastEra is the greatest Era.
	LastEra Era = MaxMillis >> timeBits

	// timeBits is how many bits of HLC.Millis hold the time of a wide era. They last until 2109.
	timeBits = 42
	lastTime = 1<<timeBits - 1

	narrowEras        = 91 // of each Era
	narrowTimeBits    = 41
	narrowCounterBits = 9
	narrowBits        = narrowTimeBits + narrowCounterBits
	numberBits        = 8
	maxEraID          = 1<<(64-narrowBits) - 1
)

// At returns the wide era's first reading of a time in ms since the Unix epoch.
func (e Era) At(ms int64) HLC { return HLCOf(int64(e)<<timeBits | min(max(ms, 0), lastTime)) }

// ID returns the id of the wide era.
func (e Era) ID() EraID {
	if e < FirstNarrowEra {
		return EraID(e) << numberBits
	}
	return EraID(e)<<numberBits | narrowEras
}

// Era returns the reading's first six bits. It is 0 until the time has been set back.
func (h HLC) Era() Era { return Era(h.Millis() >> timeBits) }

// EraID returns the reading's era.
func (h HLC) EraID() EraID {
	if h.narrow() {
		return EraID(h >> narrowBits)
	}
	return h.Era().ID()
}

func (h HLC) narrow() bool { return EraID(h >> narrowBits).Narrow() }

// UnixMilli returns the reading's time in ms since the Unix epoch. A reading of a later era may have an earlier time.
func (h HLC) UnixMilli() int64 {
	if h.narrow() {
		return FirstEraTime + int64(h&(1<<narrowBits-1)>>narrowCounterBits)
	}
	return h.Millis() & lastTime
}

// PerMilli returns how many readings each millisecond of the reading's era has.
func (h HLC) PerMilli() HLC {
	if h.narrow() {
		return 1 << narrowCounterBits
	}
	return 1 << hlcCounterBits
}

// Add returns the first reading of the millisecond that is ms after the reading's, in the same era.
func (h HLC) Add(ms int64) HLC { return h.EraID().At(h.UnixMilli() + ms) }

// EndOfMilli returns the last reading of the reading's millisecond.
func (h HLC) EndOfMilli() HLC { return h | (h.PerMilli() - 1) }

// Sub returns by how many ms the reading is after another. A later era counts as decades later.
func (h HLC) Sub(earlier HLC) int64 {
	return int64(min(max(int(h.EraID())-int(earlier.EraID()), -1), 1))<<timeBits + h.UnixMilli() - earlier.UnixMilli()
}

// Narrow reports whether the era's readings have the short counter.
func (e EraID) Narrow() bool { return e >= FirstNarrowEra<<numberBits && uint8(e) < narrowEras }

// Wide returns the wide era above a narrow era, and otherwise e.
func (e EraID) Wide() EraID { return e.era().ID() }

func (e EraID) era() Era { return Era(e >> numberBits) }

// At returns the era's first reading of a time in ms since the Unix epoch, or of the nearest time that the era can hold.
func (e EraID) At(ms int64) HLC {
	first := HLC(e) << narrowBits
	if e.Narrow() {
		return first | HLC(min(max(ms, FirstEraTime), LastEraTime)-FirstEraTime)<<narrowCounterBits
	}
	return max(first, e.era().At(ms))
}

func (e EraID) lastStamp(ms int64) Stamp {
	return Stamp{HLC: e.At(ms).EndOfMilli(), Node: math.MaxUint64, Inc: math.MaxUint64}
}

// Next returns the era that follows e; false if none is left. Without mayNarrow, a wide era is followed by a wide era.
func (e EraID) Next(mayNarrow bool) (EraID, bool) {
	switch {
	case e.Narrow() && (e + 1).Narrow():
		return e + 1, true
	case e.era() == LastEra:
		return e, false
	case e.Narrow() || mayNarrow:
		return EraID(e.era()+1) << numberBits, true // wide below FirstNarrowEra
	}
	return (e.era() + 1).ID(), true
}

// Left returns how many eras can follow e.
func (e EraID) Left() int {
	wide := max(FirstNarrowEra-1-int(e.era()), 0)
	left := wide + (int(LastEra-e.era())-wide)*narrowEras
	if e.Narrow() {
		left += narrowEras - 1 - int(uint8(e))
	}
	return left
}
