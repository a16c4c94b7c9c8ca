package layout

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"

	"github.com/rondokv/rondo/engine/object"
)

// Keys of the state space that belong to the engine: 'm' and a byte below 0x20.
const (
	StateMark    = 0x01
	StateSaved   = 0x02
	StateLost    = 0x03
	StateSince   = 0x04
	StateNeeded  = 0x05
	StateEpoch   = 0x06
	StateSides   = 0x07
	StateCopies  = 0x08
	StateBundles = 0x09
)

// IsBuffered reports whether the row under key is a data row or a side row. These rows go through the write buffer.
func IsBuffered(key []byte) bool {
	return len(key) > 0 && key[0] >= object.SpaceData && key[0] <= object.SpaceJournal
}

// IsSideEntry reports whether a row is an entry of a journal, of the expiry index or of the counts. A SET writes up to four of them, and
// scans read them. So the write buffer does not index them. A partition's own side key is no entry, and neither is a head.
func IsSideEntry(key []byte) bool {
	return len(key) > object.SideKeyLen && object.IsSide(key) && key[1] < object.SlotCount>>8
}

// IsRegister reports whether a row belongs to the register of a partition. Each transaction writes such a row, and only a start reads it. So it
// has its own buffer, and is not in the row cache.
func IsRegister(key []byte) bool {
	return len(key) > 1 && key[0] == object.SpaceState && key[1] == object.StateRegister
}

// ChangesRegisters reports whether a write may change a row of a register.
func ChangesRegisters(w object.Write) bool {
	return IsRegister(w.Key) || w.End != nil && MeetsRegisters(w.Key, w.End)
}

// MeetsRegisters reports whether [lo, hi) may have rows of registers.
func MeetsRegisters(lo, hi []byte) bool {
	return bytes.Compare(lo, []byte{object.SpaceState, object.StateRegister + 1}) < 0 &&
		(hi == nil || bytes.Compare(hi, []byte{object.SpaceState, object.StateRegister}) > 0)
}

// IsKeyRow reports whether the row under key is one of a key or a database, not of an element.
func IsKeyRow(key []byte) bool {
	return len(key) > 0 && key[0] == object.SpaceData && object.KeyRowLen(key) == 0
}

// IsKeyOrElement reports whether the row under key is a data row that is not the row of a database.
func IsKeyOrElement(key []byte) bool { return len(key) > DatabaseKeyLen && key[0] == object.SpaceData }

// DatabaseKeyLen is the length of the key of a database row.
const DatabaseKeyLen = 4

// IsDatabaseKey reports whether the row under key is the row of a database in one slot.
func IsDatabaseKey(key []byte) bool { return len(key) == DatabaseKeyLen && key[0] == object.SpaceData }

// HasRowCodec reports whether the rows of the key's space pass object.CheckRow. Only such rows can be kept in pieces.
func HasRowCodec(key []byte) bool {
	return len(key) > 0 && (key[0] == object.SpaceData || key[0] == object.SpaceHint) || IsRegister(key)
}

// FoundByKey reports whether a row is usually read by its key. The neighbours of other rows are read next, so their block should be cached.
func FoundByKey(key []byte) bool {
	n := object.KeyRowLen(key)
	return n == 0 || object.FoundByName(key[n]) || object.IsStringRow(key)
}

// DataSlot returns the slot of a data row.
func DataSlot(key []byte) int { return min(int(key[1])<<8|int(key[2]), object.SlotCount-1) }

// CoversSlots reports whether all rows of slots first to end, which is excluded, are in [lo, hi).
func CoversSlots(lo, hi []byte, first, end int) bool {
	return bytes.Compare(lo, object.AppendSlotKey(nil, uint16(first))) <= 0 && bytes.Compare(hi, object.AppendSlotKey(nil, uint16(end))) >= 0
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// AppendCRC appends the CRC-32C of b to b.
func AppendCRC(b []byte) []byte {
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// CutCRC undoes AppendCRC. It returns false if the checksum is wrong.
func CutCRC(b []byte) ([]byte, bool) {
	n := len(b) - 4
	if n < 0 || crc32.Checksum(b[:n], castagnoli) != binary.BigEndian.Uint32(b[n:]) {
		return nil, false
	}
	return b[:n], true
}
