package keyspace

import (
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/testseed"
)

// The sets of used and deferred slots give the same results as a look at each slot.
func TestCountsSkipOnlyEmptySlots(t *testing.T) {
	const slots = 5 * slotsPerWord
	var c Counts
	r := testseed.Rand()
	for range 5000 {
		slot := object.Slot(r.IntN(slots))
		c.Set(slot, 0, Tally{Keys: int64(max(0, r.IntN(60)-57))})
		c.Deferred.Mark(slot, slot+1, r.IntN(60) == 0)

		in := slotRange{first: r.Uint64N(slots)}
		in.end = in.first + r.Uint64N(slots)
		next, keys := in.end, int64(0)
		for s := in.first; s < in.end; s++ {
			n := c.In(object.Slot(s), 0).Keys
			keys += n
			if n != 0 || c.Deferred.InSlot(object.Slot(s)) {
				next = min(next, s)
			}
		}
		if c.nextUsed(0, in) != next || c.stateOf(0, in).keys != keys {
			t.Fatalf("slots %v: next %d and %d keys, want %d and %d", in, c.nextUsed(0, in), c.stateOf(0, in).keys, next, keys)
		}
	}
}
