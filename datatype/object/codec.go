package object

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
)

// RowFormat is the version that every row begins with.
const RowFormat = 1

// Errors of the codec.
var (
	// ErrCorrupt reports a row whose bytes are not what was written.
	ErrCorrupt = errors.New("object: corrupt row")
	// ErrRowFormat reports a row written by a newer version of Rondo.
	ErrRowFormat = errors.New("object: row has a newer format")
)

type rowKind uint8

const (
	rowKindKey     rowKind = 1
	rowKindElement rowKind = 2
)

// Flags of a key row: which fields follow, and which stamps follow from the value's.
const (
	flagExpiryAt = 1 << iota
	flagExpiryStamp
	flagExpiryWithValue
	flagTombstone
	flagTombstoneBelowValue
	flagValue
	flagReplaced
	flagReplacedSameWriter
	flagBase
	flagTotals
	flagSeen
	flagOwn
	flagBytes
	flagHasElements
	flagSiblings
	flagSummaries
	flagsKnown = 1<<iota - 1
)

// flagsCarried together say that a byte with Expiry.Carried follows the expiry's stamp. No single flag is free.
// If that byte is 0, two bytes with Expiry.CarriedTo follow it.
const flagsCarried = flagExpiryStamp | flagExpiryWithValue

// replacedShift turns an element's two flags for Replaced into flagReplaced and flagReplacedSameWriter.
const replacedShift = 5

const (
	rowHeaderLen = 4
	stampLen     = 24
	rowCRCLen    = 4
	totalLen     = stampLen + 8 + 8 + stampLen
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// SealLen is how many bytes RowFormat and Seal add to the content of a row.
const SealLen = 1 + rowCRCLen

// Seal appends the checksum that CheckRow verifies. REQUIRES: row begins with RowFormat.
func Seal(row []byte) []byte {
	return binary.BigEndian.AppendUint32(row, crc32.Checksum(row, castagnoli))
}

// CheckRow verifies format and checksum of an encoded row: ErrRowFormat or ErrCorrupt.
func CheckRow(row []byte) error {
	if len(row) < rowHeaderLen+rowCRCLen {
		return fmt.Errorf("%w: %d bytes", ErrCorrupt, len(row))
	}
	body := row[:len(row)-rowCRCLen]
	if got, want := crc32.Checksum(body, castagnoli), binary.BigEndian.Uint32(row[len(body):]); got != want {
		return fmt.Errorf("%w: crc32c %08x, want %08x", ErrCorrupt, got, want)
	}
	if row[0] != RowFormat {
		return fmt.Errorf("%w: %d, this version reads %d", ErrRowFormat, row[0], RowFormat)
	}
	return nil
}

// PeekExpiry returns when the row's expiry is, in ms since the Unix epoch, without decoding the row; false when it has
// none. Beside keys only fields of hashes have one.
func PeekExpiry(row []byte) (at int64, ok bool) {
	if len(row) < rowHeaderLen+8 || row[0] != RowFormat || rowKind(row[1]) != rowKindKey {
		return 0, false
	}
	if binary.BigEndian.Uint16(row[2:])&flagExpiryAt == 0 {
		return 0, false
	}
	return int64(binary.BigEndian.Uint64(row[rowHeaderLen:])), true
}

// PeekTotals reports whether an encoded key row has the totals of a counter. It does not verify the checksum.
func PeekTotals(row []byte) bool {
	return len(row) >= rowHeaderLen && rowKind(row[1]) == rowKindKey && binary.BigEndian.Uint16(row[2:])&flagTotals != 0
}

func (r *KeyRow) flags() uint16 {
	var f uint16
	v := &r.Value
	if r.Expiry.At != 0 {
		f |= flagExpiryAt
	}
	hasValue := !v.Stamp.IsZero()
	switch {
	case r.Expiry.Stamp.IsZero():
	case r.Expiry.raise() != 0:
		f |= flagsCarried
	case hasValue && r.Expiry.Stamp == v.Stamp:
		f |= flagExpiryWithValue
	default:
		f |= flagExpiryStamp
	}
	if !r.Tombstone.IsZero() {
		if hasValue && r.Tombstone == v.Stamp.Below() {
			f |= flagTombstoneBelowValue
		} else {
			f |= flagTombstone
		}
	}
	if hasValue {
		f |= flagValue | replacedFlags(v.Stamp, v.Replaced)<<replacedShift
		switch v.Kind {
		case ValueBase:
			f |= flagBase
		case ValueBytes:
			f |= flagBytes
		}
	}
	if len(r.Totals) > 0 {
		f |= flagTotals
	}
	if len(r.Seen) > 0 {
		f |= flagSeen
	}
	if !r.Own.IsZero() {
		f |= flagOwn
	}
	if r.HasElements {
		f |= flagHasElements
	}
	if r.Siblings != nil {
		f |= flagSiblings
	}
	if len(r.Summaries)+len(r.Packed) > 0 {
		f |= flagSummaries
	}
	return f
}

// storedFlags are the flags of the encoded row. Digests use flags, which do not depend on where a string is stored.
func (r *KeyRow) storedFlags() uint16 {
	f := r.flags()
	if r.Value.Unloaded != 0 && f&flagBytes != 0 {
		f |= flagsDetached
	}
	return f
}

// EncodedLen returns the length of what AppendRow appends, in bytes.
func (r *KeyRow) EncodedLen() int {
	f := r.storedFlags()
	n := rowHeaderLen + rowCRCLen
	add := func(flag uint16, size int) {
		if f&flag != 0 {
			n += size
		}
	}
	add(flagExpiryAt, 8)
	add(flagValue, stampLen)
	n += replacedLen(f >> replacedShift)
	add(flagExpiryStamp, stampLen)
	if f&flagsCarried == flagsCarried {
		n++
		if r.Expiry.Carried == 0 {
			n += 2
		}
	}
	add(flagTombstone, stampLen)
	add(flagTotals, 4+totalLen*len(r.Totals))
	add(flagSeen, 4+totalLen*len(r.Seen))
	add(flagOwn, stampLen)
	if f&flagSiblings != 0 {
		n += r.Siblings.encodedLen()
	}
	add(flagSummaries, r.elementsLen())
	add(flagBase, 8)
	add(flagBytes, len(r.Value.Bytes))
	return n
}

// AppendWireRow appends the encoded row without its local fields. REQUIRES: its string is loaded.
func (r *KeyRow) AppendWireRow(dst []byte) []byte {
	if r.LocalFree() {
		return r.AppendRow(dst)
	}
	if r.Value.Unloaded != 0 {
		panic("object: a row is sent without its detached string")
	}
	w := r.Wire()
	return w.AppendRow(dst)
}

// AppendRow appends the encoded row: see the package comment for the bytes. Equal rows give equal bytes.
func (r *KeyRow) AppendRow(dst []byte) []byte {
	f := r.storedFlags()
	start := len(dst)
	dst = r.appendFields(dst, f)
	switch {
	case f&flagsDetached == flagsDetached:
		dst = binary.BigEndian.AppendUint64(dst, uint64(r.Value.Unloaded))
	case f&flagBase != 0:
		dst = binary.BigEndian.AppendUint64(dst, uint64(r.Value.Int))
	case f&flagBytes != 0:
		dst = append(dst, r.Value.Bytes...)
	}
	return binary.BigEndian.AppendUint32(dst, crc32.Checksum(dst[start:], castagnoli))
}

// appendFields appends all that comes before the value's content.
func (r *KeyRow) appendFields(dst []byte, f uint16) []byte {
	dst = append(dst, RowFormat, byte(rowKindKey), byte(f>>8), byte(f))
	if f&flagExpiryAt != 0 {
		dst = binary.BigEndian.AppendUint64(dst, uint64(r.Expiry.At))
	}
	if f&flagValue != 0 {
		dst = appendStamp(dst, r.Value.Stamp)
	}
	dst = appendReplaced(dst, r.Value.Replaced, f>>replacedShift)
	if f&flagExpiryStamp != 0 {
		dst = appendStamp(dst, r.Expiry.Stamp)
	}
	if f&flagsCarried == flagsCarried {
		if dst = append(dst, byte(r.Expiry.Carried)); r.Expiry.Carried == 0 {
			dst = binary.BigEndian.AppendUint16(dst, uint16(r.Expiry.CarriedTo))
		}
	}
	if f&flagTombstone != 0 {
		dst = appendStamp(dst, r.Tombstone)
	}
	if f&flagTotals != 0 {
		dst = appendTotals(dst, r.Totals)
	}
	if f&flagSeen != 0 {
		dst = appendTotals(dst, r.Seen)
	}
	if f&flagOwn != 0 {
		dst = appendStamp(dst, r.Own)
	}
	if f&flagSiblings != 0 {
		dst = r.Siblings.append(dst)
	}
	if f&flagSummaries != 0 {
		dst = r.appendElements(dst)
	}
	return dst
}

func appendTotals(dst []byte, ts []Total) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(ts)))
	for i := range ts {
		dst = appendTotal(dst, &ts[i])
	}
	return dst
}

func appendTotal(dst []byte, t *Total) []byte {
	dst = binary.BigEndian.AppendUint64(appendStamp(dst, t.Name), t.N)
	return appendStamp(binary.BigEndian.AppendUint64(dst, uint64(t.Sum)), t.Stamp)
}

func appendStamp(dst []byte, s Stamp) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(s.HLC))
	dst = binary.BigEndian.AppendUint64(dst, uint64(s.Node))
	return binary.BigEndian.AppendUint64(dst, uint64(s.Inc))
}

// rowFlags returns the flags of a row of that kind and of this format.
func rowFlags(row []byte, kind rowKind, known uint16) (uint16, error) {
	if len(row) < rowHeaderLen+rowCRCLen {
		return 0, fmt.Errorf("%w: %d bytes", ErrCorrupt, len(row))
	}
	if row[0] != RowFormat {
		return 0, fmt.Errorf("%w: %d, this version reads %d", ErrRowFormat, row[0], RowFormat)
	}
	f := binary.BigEndian.Uint16(row[2:])
	if rowKind(row[1]) != kind || f&^known != 0 {
		return 0, fmt.Errorf("%w: kind %d, flags %04x", ErrCorrupt, row[1], f)
	}
	return f, nil
}

// DecodeRow fills r from an encoded row whose checksum was verified before (CheckRow). Value.Bytes points into row.
func (r *KeyRow) DecodeRow(row []byte) error { return r.DecodeRowIn(nil, row) }

// DecodeRowIn is DecodeRow with the summaries in an arena.
func (r *KeyRow) DecodeRowIn(a *Arena, row []byte) error {
	*r = KeyRow{}
	f, err := rowFlags(row, rowKindKey, flagsKnown)
	if err != nil {
		return err
	}
	d := reader{b: row[rowHeaderLen : len(row)-rowCRCLen]}
	if f&flagExpiryAt != 0 {
		r.Expiry.At = int64(d.uint64())
	}
	r.decodeStamps(&d, f)
	if f&flagTotals != 0 {
		r.Totals = d.totals()
	}
	if f&flagSeen != 0 {
		r.Seen = d.totals()
	}
	if f&flagOwn != 0 {
		r.Own = d.stamp()
	}
	if f&flagSiblings != 0 {
		r.Siblings = d.siblings()
	}
	if f&flagSummaries != 0 {
		r.decodeElements(a, &d)
	}
	r.HasElements = f&flagHasElements != 0
	d.require(r.Packed == nil || r.HasElements)
	switch {
	case f&flagsDetached == flagsDetached:
		n := d.uint64()
		d.require(n <= math.MaxInt32)
		r.Value.Kind, r.Value.Unloaded = ValueBytes, uint32(n)
	case f&flagBase != 0:
		r.Value.Kind, r.Value.Int = ValueBase, int64(d.uint64())
	case f&flagBytes != 0:
		r.Value.Kind, r.Value.Bytes = ValueBytes, d.b
		d.b = nil
	}
	if d.short || len(d.b) != 0 {
		return fmt.Errorf("%w: %d bytes do not fit flags %04x", ErrCorrupt, len(row), f)
	}
	if r.storedFlags() != f {
		return fmt.Errorf("%w: flags %04x are not canonical", ErrCorrupt, f)
	}
	return nil
}

func (r *KeyRow) decodeStamps(d *reader, f uint16) {
	if f&flagValue != 0 {
		r.Value.Stamp = d.stamp()
	}
	r.Value.Replaced = d.replaced(r.Value.Stamp, f>>replacedShift)
	switch {
	case f&flagsCarried == flagsCarried:
		if r.Expiry.Stamp, r.Expiry.Carried = d.stamp(), Era(d.byte()); r.Expiry.Carried == 0 {
			r.Expiry.CarriedTo = EraID(d.uint16())
			d.require(r.Expiry.CarriedTo != 0)
		}
	case f&flagExpiryStamp != 0:
		r.Expiry.Stamp = d.stamp()
	case f&flagExpiryWithValue != 0:
		r.Expiry.Stamp = r.Value.Stamp
	}
	switch {
	case f&flagTombstone != 0:
		r.Tombstone = d.stamp()
	case f&flagTombstoneBelowValue != 0:
		r.Tombstone = r.Value.Stamp.Below()
	}
}

func (d *reader) totals() []Total {
	ts := make([]Total, d.count(totalLen))
	d.require(len(ts) > 0)
	for i := range ts {
		ts[i] = Total{Name: d.stamp(), N: d.uint64(), Sum: int64(d.uint64()), Stamp: d.stamp()}
		d.require(i == 0 || ts[i-1].Name.Before(ts[i].Name))
	}
	return ts
}
