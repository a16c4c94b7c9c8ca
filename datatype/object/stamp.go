package object

import (
	"cmp"
	"fmt"
)

// HLC is a hybrid logical clock reading (Kulkarni et al., "Logical Physical Clocks", 2014): an era, a time in
// milliseconds and a counter. EraID draws the bits.
type HLC uint64

const hlcCounterBits = 16

// MaxMillis is the greatest result of HLC.Millis. As ms since the Unix epoch, it is in the year 10889.
const MaxMillis = 1<<48 - 1

// HLCOf returns the first reading whose Millis is ms. In the first era, that is a time since the Unix epoch.
func HLCOf(ms int64) HLC { return HLC(clampMillis(ms)) << hlcCounterBits }

// Millis returns the reading's first 48 bits, which include its era. Their unit is 1 ms in a wide era and 128 ms in a narrow era.
// So use UnixMilli for the time, and Add and Sub for durations.
func (h HLC) Millis() int64 { return int64(h >> hlcCounterBits) }

func clampMillis(ms int64) uint64 { return uint64(min(max(ms, 0), MaxMillis)) }

// NodeID names a node for its whole life: 64 random bits, drawn once when its directory is made, never 0.
type NodeID uint64

// Incarnation is one life of a node's memory: greater at every start and after every loss of a row.
type Incarnation uint64

// Stamp is the place of one write in the order of all writes. The zero Stamp is before all others.
type Stamp struct {
	HLC  HLC
	Node NodeID
	Inc  Incarnation
}

// Compare orders stamps totally: by hlc, then node, then incarnation.
func (s Stamp) Compare(t Stamp) int {
	return cmp.Or(cmp.Compare(s.HLC, t.HLC), cmp.Compare(s.Node, t.Node), cmp.Compare(s.Inc, t.Inc))
}

// Before reports whether s comes before t.
func (s Stamp) Before(t Stamp) bool {
	return s.HLC < t.HLC || s.HLC == t.HLC && (s.Node < t.Node || s.Node == t.Node && s.Inc < t.Inc) // unlike Compare this is inlined
}

// IsZero reports whether s is no stamp at all.
func (s Stamp) IsZero() bool { return s == Stamp{} }

// Below returns the stamp next below s in the total order: what a write clears up to so that all before it goes and
// itself stays. REQUIRES: s is a stamp that a node issued, so its incarnation is not 0.
func (s Stamp) Below() Stamp {
	s.Inc--
	return s
}

// Tick returns the stamp n ticks after s, from the same node and incarnation: the n-th command of a transaction.
func (s Stamp) Tick(n int) Stamp {
	s.HLC += HLC(n)
	return s
}

// String formats s for people: ms.counter@node/incarnation. An era above 0 comes first, with a slash.
func (s Stamp) String() string {
	text := fmt.Sprintf("%d.%d@%016x/%x", s.HLC.UnixMilli(), s.HLC%s.HLC.PerMilli(), uint64(s.Node), uint64(s.Inc))
	if s.HLC.narrow() {
		return fmt.Sprintf("%d.%d/%s", s.HLC.Era(), uint8(s.HLC.EraID()), text)
	}
	if era := s.HLC.Era(); era > 0 {
		return fmt.Sprintf("%d/%s", era, text)
	}
	return text
}

// MaxOf returns the later of two stamps.
func MaxOf(a, b Stamp) Stamp {
	if a.Before(b) {
		return b
	}
	return a
}
