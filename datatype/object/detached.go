package object

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
)

// A store may detach a large string from its key row: see "Detached strings" in docs/design/rows.md. The key row then has the string's length in
// place of its bytes, and is followed by the string row:
//
//	the key row's engine key | 00 01    the whole key row without local fields, as it was when the string was detached
//
// Only the value of a string row counts. It has the other fields so that a SET encodes its string once, for the store and for the replicas.
//
// Invariant: a store has a string row exactly if its key row says so, and both rows have the same value stamp. One batch changes both.

// stringSub sorts before all elements. A single zero would be the bound that follows the key row.
const stringSub = "\x00\x01"

// flagsDetached marks a key row that has the length of its string as a u64, in place of the bytes.
const flagsDetached = flagBase | flagBytes

// AppendStringSub turns the engine key of a key row into the engine key of its string row.
func AppendStringSub(key []byte) []byte { return append(key, stringSub...) }

// IsStringRow reports whether an engine key is that of a string row.
func IsStringRow(key []byte) bool {
	n := len(key) - len(stringSub)
	return n > 0 && string(key[n:]) == stringSub && KeyRowLen(key) == n
}

// ShortStringBytes is the length up to which reading a detached string costs less than avoiding it.
const ShortStringBytes = 16 << 10

// ShortStringSub names no row. In a key that is read ahead, it stands for the string row if that has at most ShortStringBytes.
const ShortStringSub = stringSub + "\x00"

// CutShortString returns the engine key of the key row, if key ends with ShortStringSub.
func CutShortString(key []byte) (row []byte, found bool) {
	row, found = bytes.CutSuffix(key, []byte(ShortStringSub))
	return row, found && len(row) > 0 && KeyRowLen(key) == len(row)
}

// IsLocalRow reports whether an engine key is that of a string row or an index row. Replicas neither compare nor merge these rows.
func IsLocalRow(key []byte) bool { return InIndex(key) || IsStringRow(key) }

// StringOf returns the reference that asks for the detached string of a key. It is no part of what replicas compare.
func StringOf(key int) ElementRef { return ElementRef{Key: key, Sub: []byte(stringSub)} }

// IsString reports whether StringOf has made the reference.
func (e *ElementRef) IsString() bool { return string(e.Sub) == stringSub }

// PeekDetached returns the length of the string that is detached from an encoded row; 0 if there is none.
func PeekDetached(row []byte) int {
	if len(row) < rowHeaderLen+8+rowCRCLen || rowKind(row[1]) != rowKindKey || binary.BigEndian.Uint16(row[2:])&flagsDetached != flagsDetached {
		return 0
	}
	return int(binary.BigEndian.Uint32(row[len(row)-rowCRCLen-4:]))
}

// Len returns the number of the value's bytes, loaded or not.
func (v *Value) Len() int { return len(v.Bytes) + int(v.Unloaded) }

// Detach replaces the value's bytes with their number.
func (v *Value) Detach() { v.Bytes, v.Unloaded = nil, uint32(v.Len()) }

// Attach gives an unloaded value the bytes of from. It returns ErrCorrupt unless from is the same value, and is loaded.
func (v *Value) Attach(from *Value) error {
	if v.TakeBytes(from); v.Unloaded != 0 {
		return fmt.Errorf("%w: the string stamped %v is missing", ErrCorrupt, v.Stamp)
	}
	return nil
}

// TakeBytes is Attach for a value that may have been replaced, or may stay unloaded.
func (v *Value) TakeBytes(from *Value) {
	if v.Unloaded != 0 && v.Stamp == from.Stamp && v.Len() == len(from.Bytes) {
		v.Bytes, v.Unloaded = from.Bytes, 0
	}
}

// sameBytes compares the bytes of two values, as far as they are loaded.
func (v *Value) sameBytes(w *Value) bool {
	return v.Len() == w.Len() && (v.Unloaded != 0 || w.Unloaded != 0 || bytes.Equal(v.Bytes, w.Bytes))
}

// UnloadedLen returns the length of the string that the key shows if Text would have to load it, and else 0.
func (k *KeyState) UnloadedLen() int {
	if v := &k.Row.Value; v.Unloaded != 0 && k.textStamp() == v.Stamp && k.Type() == TypeString {
		return v.Len()
	}
	return 0
}

// AppendWithoutString is AppendWireRow for replicas that should have the value already. It also leaves out the tombstone of the value's SET,
// so a replica that still waits for that SET keeps showing the former value. REQUIRES: the row has no counters and no siblings.
func (r *KeyRow) AppendWithoutString(dst []byte) []byte {
	rest := KeyRow{Expiry: r.Expiry}
	if r.Tombstone != r.Value.Stamp.Below() {
		rest.Tombstone = r.Tombstone
	}
	return rest.AppendRow(dst)
}

// Scanner is the part of Rows that ScanWithoutStrings needs.
type Scanner interface {
	Scan(lo, hi []byte, fn func(key, row []byte) bool) error
}

// ScanWithoutStrings scans data rows, and omits string rows. It jumps over long strings.
// It begins a new scan after each jump, so it is no snapshot.
func ScanWithoutStrings(s Scanner, lo, hi []byte, fn func(key, row []byte) bool) error {
	for {
		var next []byte
		err := s.Scan(lo, hi, func(key, row []byte) bool {
			more := IsStringRow(key) || fn(key, row)
			if more && PeekDetached(row) > ShortStringBytes {
				next = append(slices.Clip(key), FirstKind)
			}
			return more && next == nil
		})
		if err != nil || next == nil || bytes.Compare(next, hi) >= 0 {
			return err
		}
		lo = next
	}
}
