package engine

import (
	"bytes"

	"github.com/rondokv/rondo/engine/object"
)

// isBuffered reports whether the row under key is a data row or a side row. These rows go through the write buffer.
func isBuffered(key []byte) bool {
	return len(key) > 0 && key[0] >= object.SpaceData && key[0] <= object.SpaceJournal
}

// isSideEntry reports whether a row is an entry of a journal, of the expiry index or of the counts. A SET writes up to four of them, and
// scans read them. So the write buffer does not index them. A partition's own side key is no entry, and neither is a head.
func isSideEntry(key []byte) bool {
	return len(key) > object.SideKeyLen && object.IsSide(key) && key[1] < object.SlotCount>>8
}

// isRegister reports whether a row belongs to the register of a partition. Each transaction writes such a row, and only a start reads it. So it
// goes through the registerBuffer, and is not in the row cache.
func isRegister(key []byte) bool {
	return len(key) > 1 && key[0] == object.SpaceState && key[1] == object.StateRegister
}

func changesRegisters(w object.Write) bool {
	return isRegister(w.Key) || w.End != nil && meetsRegisters(w.Key, w.End)
}

// meetsRegisters reports whether [lo, hi) may have rows of registers.
func meetsRegisters(lo, hi []byte) bool {
	return bytes.Compare(lo, []byte{object.SpaceState, object.StateRegister + 1}) < 0 &&
		(hi == nil || bytes.Compare(hi, []byte{object.SpaceState, object.StateRegister}) > 0)
}

// isKeyRow reports whether the row under key is one of a key or a database, not of an element.
func isKeyRow(key []byte) bool {
	return len(key) > 0 && key[0] == object.SpaceData && object.KeyRowLen(key) == 0
}

// bufferSlot returns the chain of a row in the write buffer. It ascends with the key. The chain of a data row is its slot. In the stripes
// of side rows, neighbouring slots share a chain.
func bufferSlot(key []byte) int {
	switch {
	case !object.IsSide(key):
		return slotIn(key)
	case key[0] != object.SpaceExpiry:
		return (countsStripe+int(key[0]-object.SpaceCounts))*stripeSlots + slotIn(key)/dataStripes
	case string(key) < object.HeadPrefix:
		return expiryStripe*stripeSlots + slotIn(key)/dataStripes
	}
	switch row, isHead := object.CutHeadKey(key); {
	case !isHead || len(row) > 0 && row[0] > object.SpaceData: // the end of a range
		return countsStripe*stripeSlots - 1
	case len(row) == 0 || row[0] < object.SpaceData: // the start of a range
		return headStripe * stripeSlots
	default:
		return headStripe*stripeSlots + slotIn(row)/dataStripes
	}
}

// slotIn returns the slot that follows the first byte of a key.
func slotIn(key []byte) int {
	if len(key) < object.SideKeyLen { // the end of a range
		var padded [object.SideKeyLen]byte
		copy(padded[:], key)
		return dataSlot(padded[:])
	}
	return dataSlot(key)
}

// chainStart returns the least key of a chain's first slot.
func chainStart(chain int) []byte {
	switch stripe, slot := chain/stripeSlots, object.Slot(chain%stripeSlots*dataStripes); stripe {
	case expiryStripe:
		return object.AppendSideKey(nil, object.SpaceExpiry, slot)
	case headStripe:
		return object.AppendSlotKey([]byte(object.HeadPrefix), uint16(slot))
	case countsStripe, journalStripe:
		return object.AppendSideKey(nil, object.SpaceCounts+byte(stripe-countsStripe), slot)
	}
	return object.AppendSlotKey(nil, uint16(chain))
}

// coversSlots reports whether all rows of slots first to end, which is excluded, are in [lo, hi).
func coversSlots(lo, hi []byte, first, end int) bool {
	return bytes.Compare(lo, object.AppendSlotKey(nil, uint16(first))) <= 0 && bytes.Compare(hi, object.AppendSlotKey(nil, uint16(end))) >= 0
}

// keyRowSlots is bufferSlots for key rows.
func keyRowSlots(lo, hi []byte) (first, last int, some bool) {
	if n := object.KeyRowLen(lo); n > 0 && bytes.HasPrefix(hi, lo[:n]) {
		return 0, 0, false // elements of one key
	}
	return bufferSlots(lo, object.MinKey(hi, []byte{object.SpaceData + 1}))
}

// bufferSlots returns the chains, last included, in which rows of [lo, hi) may be; false when it has no rows that go through the write buffer.
func bufferSlots(lo, hi []byte) (first, last int, some bool) {
	data, end := []byte{object.SpaceData}, []byte{object.SpaceJournal + 1}
	if bytes.Compare(hi, data) <= 0 || bytes.Compare(lo, end) >= 0 || bytes.Compare(lo, hi) >= 0 {
		return 0, 0, false
	}
	last = lastChain
	if bytes.Compare(lo, data) > 0 {
		first = bufferSlot(lo)
	}
	if bytes.Compare(hi, end) < 0 {
		if last = bufferSlot(hi); last > first && bytes.Compare(hi, chainStart(last)) <= 0 {
			last-- // it is where that slot begins
		}
	}
	return first, last, true
}
