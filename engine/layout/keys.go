package layout

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/upgrade"
)

// Keys of the state space that belong to the engine: 'm' and a byte below 0x20.
const (
	StateMark    = 0x01
	StateSaved   = 0x02
	StateLost    = 0x03
	StateSince   = upgrade.StateSince // 0x04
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

// IsOutbox reports whether a row is a record of the outbox. Scans read such a row once, so it is not in the row cache.
func IsOutbox(key []byte) bool { return len(key) > 0 && key[0] == object.SpaceOutbox }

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
	return len(key) > 0 && (key[0] == object.SpaceData || key[0] == object.SpaceHint || key[0] == object.SpaceOutbox) || IsRegister(key)
}

// FoundByKey reports whether a row is usually read by its key. The neighbours of other rows are read next, so their block should be cached.
func FoundByKey(key []byte) bool {
	n := object.KeyRowLen(key)
	return n == 0 || key[n] < object.FirstKind || object.FoundByName(key[n]) // string rows and deferred rows precede the elements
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

// Put adds the write of a row to a batch. A nil row is a deletion.
func Put(b *pebble.Batch, key, row []byte) error {
	if row == nil {
		return b.Delete(key, nil)
	}
	return b.Set(key, row, nil)
}

// A long row is kept in pieces, because Pebble copies each value about four times when it flushes it, and Go cannot interrupt a copy:
//
//	the row's key           stub
//	'l' the row's key       stub                      index of long rows, for the next write of the key and for the drop of a range
//	'p' number:16 index:4   a piece of the row
//	'q' number:16           empty                     the pieces are written, their stub is not yet
//
//	stub   0xff  number:16  length:8  beginning of the row:12  crc32c:4
//
// A build that knows no pieces takes a stub for a row of a newer format.
const (
	SpaceLong    = 'l'
	SpacePieces  = 'p'
	SpacePending = 'q'

	stubFormat = 0xff
	StubBegins = 12 // older builds read the expiry there
	StubLen    = 1 + 16 + 8 + StubBegins + 4
)

// PiecesNumber names the pieces of one row: the store's incarnation and a counter.
type PiecesNumber [16]byte

// LocalPieces is set in the first byte of a PiecesNumber of a hint or register. These pieces get their own tables, which never move to the tier.
const LocalPieces = 0x80

// Stub stands for a long row.
type Stub struct {
	Number PiecesNumber
	Length int
	Begins []byte
}

// Append appends the stored form of the stub.
func (p *Stub) Append(dst []byte) []byte {
	at := len(dst)
	dst = append(append(dst, stubFormat), p.Number[:]...)
	dst = binary.BigEndian.AppendUint64(dst, uint64(p.Length))
	dst = append(dst, p.Begins...)
	return append(dst[:at], AppendCRC(dst[at:])...)
}

// ParseStub returns the stub that a value is; false when it is a row. REQUIRES: the value is of a space that may have long rows.
func ParseStub(v []byte) (Stub, bool) {
	if len(v) != StubLen || v[0] != stubFormat {
		return Stub{}, false
	}
	b, ok := CutCRC(v)
	if !ok {
		return Stub{}, false // as a row it is damaged, too
	}
	p := Stub{Length: int(binary.BigEndian.Uint64(b[17:])), Begins: b[25:]}
	copy(p.Number[:], b[1:])
	return p, true
}

// LongKey returns the key of a row in the index of long rows.
func LongKey(key []byte) []byte {
	return append(append(make([]byte, 0, 1+len(key)), SpaceLong), key...)
}

// PendingKey returns the key that marks pieces whose stub is not stored yet.
func PendingKey(n PiecesNumber) []byte { return append([]byte{SpacePending}, n[:]...) }

// PieceKey returns the key of one piece.
func PieceKey(n PiecesNumber, index uint32) []byte {
	return binary.BigEndian.AppendUint32(append(append(make([]byte, 0, 21), SpacePieces), n[:]...), index)
}

// PiecesEnd returns the end of the range of n's pieces.
func PiecesEnd(n PiecesNumber) []byte { return append(PieceKey(n, 1<<32-1), 0) }

// PiecesOf returns the range of n's pieces.
func PiecesOf(n PiecesNumber) object.Span { return object.Span{Lo: PieceKey(n, 0), Hi: PiecesEnd(n)} }

// Walk calls fn for each stored value of an iterator, until one fails. It closes the iterator.
func Walk(it *pebble.Iterator, fn func(key, v []byte) error) (err error) {
	for ok := it.First(); ok && err == nil; ok = it.Next() {
		var v []byte
		if v, err = it.ValueAndErr(); err == nil {
			err = fn(it.Key(), v)
		}
	}
	return errors.Join(err, it.Close())
}
