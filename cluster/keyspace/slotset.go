package keyspace

import (
	"math/bits"
	"sync/atomic"

	"github.com/rondokv/rondo/datatype/object"
)

const slotsPerWord = 64

// slotSet has a bit for each slot. It is safe for concurrent use, and its zero value is empty.
type slotSet [object.SlotCount / slotsPerWord]atomic.Uint64

func (s *slotSet) has(slot object.Slot) bool {
	return s[slot/slotsPerWord].Load()>>(slot%slotsPerWord)&1 != 0
}

// mark adds or removes the slots from first up to end, which is excluded.
func (s *slotSet) mark(first, end object.Slot, add bool) {
	for slot := first; slot < end; {
		n := min(end-slot, slotsPerWord-slot%slotsPerWord)
		mask := (uint64(1)<<n - 1) << (slot % slotsPerWord)
		if add {
			s[slot/slotsPerWord].Or(mask)
		} else {
			s[slot/slotsPerWord].And(^mask)
		}
		slot += n
	}
}

// first returns the first slot of a range that is in the set; the end of the range if there is none.
func (s *slotSet) first(in slotRange) uint64 {
	for slot := in.first; slot < in.end; slot += slotsPerWord - slot%slotsPerWord {
		if word := s[slot/slotsPerWord].Load() >> (slot % slotsPerWord); word != 0 {
			return min(slot+uint64(bits.TrailingZeros64(word)), in.end)
		}
	}
	return in.end
}
