package layout

import (
	"bytes"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/rowbuffer"
)

// The write buffer is cut into stripes of neighbouring slots, which share its memory and go into tables one at a time, the fullest first.
// Tables of different stripes do not overlap. So a sublevel of level 0 holds more writes than the buffer does, as in replacement selection,
// and the work comes in small, even pieces.
const (
	StripeSlots = rowbuffer.Slots
	DataStripes = object.SlotCount / StripeSlots
	// Side rows have their own stripes. So their scans and removed ranges never bring data rows into tables early.
	expiryStripe  = DataStripes
	headStripe    = DataStripes + 1
	countsStripe  = DataStripes + 2
	journalStripe = DataStripes + 3
	Stripes       = DataStripes + 4
	LastChain     = Stripes*StripeSlots - 1 // see ChainOf
)

// StripeSet has a bit for each stripe.
type StripeSet uint32

// AllStripes is the set of all stripes.
const AllStripes StripeSet = 1<<Stripes - 1

// StripesOf returns the stripes in which rows of [lo, hi) may be.
func StripesOf(lo, hi []byte) (set StripeSet) {
	first, last, some := Chains(lo, hi)
	for n := first / StripeSlots; some && n <= last/StripeSlots; n++ {
		set |= 1 << n
	}
	return set
}

// Has reports whether stripe n is in the set.
func (set StripeSet) Has(n int) bool { return set&(1<<n) != 0 }

// All yields the stripes in ascending order.
func (set StripeSet) All(yield func(int) bool) {
	for n := range Stripes {
		if set.Has(n) && !yield(n) {
			return
		}
	}
}

// ChainOf returns the chain of a row. A chain is the rows that the write buffer sorts together: the data rows of one slot, or the side rows
// of a few neighbouring slots. Its number ascends with the key, and the chain of a data row has the number of its slot.
func ChainOf(key []byte) int {
	switch {
	case !object.IsSide(key):
		return slotIn(key)
	case key[0] != object.SpaceExpiry:
		return (countsStripe+int(key[0]-object.SpaceCounts))*StripeSlots + slotIn(key)/DataStripes
	case string(key) < object.HeadPrefix:
		return expiryStripe*StripeSlots + slotIn(key)/DataStripes
	}
	switch row, isHead := object.CutHeadKey(key); {
	case !isHead || len(row) > 0 && row[0] > object.SpaceData: // the end of a range
		return countsStripe*StripeSlots - 1
	case len(row) == 0 || row[0] < object.SpaceData: // the start of a range
		return headStripe * StripeSlots
	default:
		return headStripe*StripeSlots + slotIn(row)/DataStripes
	}
}

// slotIn returns the slot that follows the first byte of a key.
func slotIn(key []byte) int {
	if len(key) < object.SideKeyLen { // the end of a range
		var padded [object.SideKeyLen]byte
		copy(padded[:], key)
		return DataSlot(padded[:])
	}
	return DataSlot(key)
}

// ChainStart returns the least key of a chain's first slot.
func ChainStart(chain int) []byte {
	switch stripe, slot := chain/StripeSlots, object.Slot(chain%StripeSlots*DataStripes); stripe {
	case expiryStripe:
		return object.AppendSideKey(nil, object.SpaceExpiry, slot)
	case headStripe:
		return object.AppendSlotKey([]byte(object.HeadPrefix), uint16(slot))
	case countsStripe, journalStripe:
		return object.AppendSideKey(nil, object.SpaceCounts+byte(stripe-countsStripe), slot)
	}
	return object.AppendSlotKey(nil, uint16(chain))
}

// KeyRowSlots is Chains for key rows.
func KeyRowSlots(lo, hi []byte) (first, last int, some bool) {
	if n := object.KeyRowLen(lo); n > 0 && bytes.HasPrefix(hi, lo[:n]) {
		return 0, 0, false // elements of one key
	}
	return Chains(lo, object.MinKey(hi, []byte{object.SpaceData + 1}))
}

// Chains returns the chains, last included, in which rows of [lo, hi) may be; false when it has no rows that go through the write buffer.
func Chains(lo, hi []byte) (first, last int, some bool) {
	data, end := []byte{object.SpaceData}, []byte{object.SpaceJournal + 1}
	if bytes.Compare(hi, data) <= 0 || bytes.Compare(lo, end) >= 0 || bytes.Compare(lo, hi) >= 0 {
		return 0, 0, false
	}
	last = LastChain
	if bytes.Compare(lo, data) > 0 {
		first = ChainOf(lo)
	}
	if bytes.Compare(hi, end) < 0 {
		if last = ChainOf(hi); last > first && bytes.Compare(hi, ChainStart(last)) <= 0 {
			last-- // it is where that slot begins
		}
	}
	return first, last, true
}
