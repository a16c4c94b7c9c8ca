package object

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
)

// ElementRow is the row of one element of a collection: its latest write, or a tombstone.
type ElementRow struct {
	Stamp     Stamp
	Replaced  Stamp // up to where the writer knew what was there: the element's stamp or a clear; zero for nothing
	Tombstone bool
	Value     []byte // never changed in place; empty in a tombstone

	// Key is set for a hash's field that counts or expires, and a sorted set's member whose score counts (keyed.go): it is the row, and Stamp the latest in it. The others are empty.
	// It is also set for a union element with several versions (union.go). Shared, so never changed in place.
	Key *KeyRow
}

// IsZero reports whether the row holds nothing: the same as no row.
func (e *ElementRow) IsZero() bool { return e.Stamp.IsZero() }

// plainAlive is Alive for a row that neither counts nor expires.
func (e *ElementRow) plainAlive(clear Stamp) bool { return !e.Tombstone && clear.Before(e.Stamp) }

// Merge takes over in when its stamp is the greater. lost reports that the loser is gone though the winner's writer had
// not seen it. The error is ErrCorrupt: two different writes carry one stamp; e is then unchanged.
// REQUIRES: it is no union element. MergeAs merges every kind.
func (e *ElementRow) Merge(in *ElementRow) (lost bool, err error) {
	if e.Key != nil || in.Key != nil {
		return e.mergeKeyed(in)
	}
	switch e.Stamp.Compare(in.Stamp) {
	case 0:
		if e.Replaced != in.Replaced || e.Tombstone != in.Tombstone || !bytes.Equal(e.Value, in.Value) {
			return false, fmt.Errorf("%w: two elements stamped %v", ErrCorrupt, e.Stamp)
		}
		return false, nil
	case -1:
		lost = in.Replaced.Before(e.Stamp)
		*e = *in
		return lost, nil
	}
	return e.Replaced.Before(in.Stamp), nil
}

// Flags of an element row.
const (
	elementTombstone = 1 << iota
	elementReplaced
	elementReplacedSameWriter
	elementFlagsKnown = 1<<iota - 1
)

func (e *ElementRow) flags() uint16 {
	f := replacedFlags(e.Stamp, e.Replaced)
	if e.Tombstone {
		f |= elementTombstone
	}
	return f
}

// replacedFlags returns the flags of an element that say in which form Replaced is encoded. A key row has them too: see replacedShift.
func replacedFlags(stamp, replaced Stamp) uint16 {
	switch {
	case replaced.IsZero():
		return 0
	case replaced.Node == stamp.Node && replaced.Inc == stamp.Inc:
		return elementReplaced | elementReplacedSameWriter
	}
	return elementReplaced
}

func replacedLen(f uint16) int {
	switch {
	case f&elementReplacedSameWriter != 0:
		return 8
	case f&elementReplaced != 0:
		return stampLen
	}
	return 0
}

// appendReplaced appends the stamp that a write replaced, in the form that the flags f name.
func appendReplaced(dst []byte, replaced Stamp, f uint16) []byte {
	switch {
	case f&elementReplacedSameWriter != 0:
		return binary.BigEndian.AppendUint64(dst, uint64(replaced.HLC))
	case f&elementReplaced != 0:
		return appendStamp(dst, replaced)
	}
	return dst
}

// replaced reads what appendReplaced appends for a write with the stamp s.
func (d *reader) replaced(s Stamp, f uint16) Stamp {
	switch {
	case f&elementReplacedSameWriter != 0:
		return Stamp{HLC: HLC(d.uint64()), Node: s.Node, Inc: s.Inc}
	case f&elementReplaced != 0:
		return d.stamp()
	}
	return Stamp{}
}

// EncodedLen returns the length of what AppendRow appends, in bytes.
func (e *ElementRow) EncodedLen() int {
	if e.Key != nil {
		return e.Key.EncodedLen()
	}
	return rowHeaderLen + stampLen + replacedLen(e.flags()) + len(e.Value) + rowCRCLen
}

// AppendRow appends the encoded row: see the package comment for the bytes. REQUIRES: the row is not zero.
func (e *ElementRow) AppendRow(dst []byte) []byte {
	if e.Key != nil {
		return e.Key.AppendRow(dst)
	}
	f, start := e.flags(), len(dst)
	dst = append(dst, RowFormat, byte(rowKindElement), byte(f>>8), byte(f))
	dst = appendReplaced(appendStamp(dst, e.Stamp), e.Replaced, f)
	dst = append(dst, e.Value...)
	return binary.BigEndian.AppendUint32(dst, crc32.Checksum(dst[start:], castagnoli))
}

// firstWriteHeader begins a row without flags, as nearly all elements of lists have. They are read by the hundred.
const firstWriteHeader = RowFormat<<24 | uint32(rowKindElement)<<16

// DecodeRow fills e from an encoded row whose checksum was verified before (CheckRow). Value points into row.
func (e *ElementRow) DecodeRow(row []byte) error {
	*e = ElementRow{}
	if len(row) >= rowHeaderLen+stampLen+rowCRCLen && binary.BigEndian.Uint32(row) == firstWriteHeader {
		if e.Stamp = stampAt(row[rowHeaderLen:]); !e.IsZero() {
			e.Value = row[rowHeaderLen+stampLen : len(row)-rowCRCLen]
			return nil
		}
	}
	if len(row) > 1 && row[0] == RowFormat && rowKind(row[1]) == rowKindKey {
		return e.decodeKeyed(row)
	}
	f, err := rowFlags(row, rowKindElement, elementFlagsKnown)
	if err != nil {
		return err
	}
	d := reader{b: row[rowHeaderLen : len(row)-rowCRCLen]}
	e.Stamp, e.Tombstone = d.stamp(), f&elementTombstone != 0
	e.Replaced = d.replaced(e.Stamp, f)
	e.Value = d.b
	if d.short || e.IsZero() || (e.Tombstone && len(e.Value) > 0) || e.flags() != f {
		return fmt.Errorf("%w: %d bytes do not fit element flags %04x", ErrCorrupt, len(row), f)
	}
	return nil
}
