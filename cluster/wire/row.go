package wire

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// Row is one whole row on its way, without local fields.
type Row struct {
	Ref      object.KeyRef
	Sub      []byte // empty for the key row
	Database bool   // the row of database Ref.DB in the partition; Ref.Name and Sub are empty
	Bytes    []byte // as package object encodes it; empty when there is none
}

// HasElements reports whether any of the rows belongs to an element.
func HasElements(rows []Row) bool {
	for i := range rows {
		if len(rows[i].Sub) > 0 {
			return true
		}
	}
	return false
}

// Flags of a row.
const (
	rowDatabase = 1 << 0
	rowSub      = 1 << 1 // the sub follows; without it the sub is empty
)

const minRow = 3 // shape, database, length of the row

func (s *sizer) rows(rows []Row) {
	s.bound(len(rows), MaxRows)
	s.add(uvarintLen(len(rows)))
	for i := range rows {
		s.row(&rows[i])
	}
}

func (s *sizer) row(r *Row) {
	s.add(2 + bytesLen(r.Bytes))
	if !r.Database {
		s.add(bytesLen(r.Ref.Name))
	}
	if len(r.Sub) > 0 {
		s.add(bytesLen(r.Sub))
	}
}

func appendRows(dst []byte, rows []Row) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(rows)))
	for i := range rows {
		dst = appendRow(dst, &rows[i])
	}
	return dst
}

func appendRow(dst []byte, r *Row) []byte {
	dst = append(dst, bit(r.Database, rowDatabase)|bit(len(r.Sub) > 0, rowSub), r.Ref.DB)
	if !r.Database {
		dst = appendBytes(dst, r.Ref.Name)
	}
	if len(r.Sub) > 0 {
		dst = appendBytes(dst, r.Sub)
	}
	return appendBytes(dst, r.Bytes)
}

// AppendSlotRows appends each row behind its slot. Backups keep these bytes.
func AppendSlotRows(dst []byte, slot object.Slot, rows []Row) []byte {
	var s sizer
	s.rows(rows)
	dst = object.Grow(dst, s.n+2*len(rows))
	for i := range rows {
		dst = appendRow(binary.BigEndian.AppendUint16(dst, uint16(slot)), &rows[i])
	}
	return dst
}

// CutSlotRow reads the first row of AppendSlotRows. The row points into b.
func CutSlotRow(b []byte) (row KeyedRow, rest []byte, _ error) {
	r := reader{Reader: codec.NewReader(b, ErrMalformed)}
	row.Slot = r.slot()
	r.row(&row.Row)
	rest = r.Rest()
	return row, rest, r.Err()
}

// rows reads the rows, into one if that is given and there is one row.
func (r *reader) rows(one *[1]Row) []Row {
	n := r.Count(minRow, MaxRows)
	var rows []Row
	switch {
	case n == 0:
		return nil
	case n == 1 && one != nil:
		rows = one[:]
	default:
		rows = make([]Row, n)
	}
	for i := range rows {
		r.row(&rows[i])
		if r.Err() != nil {
			return nil
		}
	}
	return rows
}

func (r *reader) row(row *Row) {
	f := r.flags(rowDatabase | rowSub)
	row.Database = f&rowDatabase != 0
	row.Ref.DB = r.database()
	if !row.Database {
		row.Ref.Name = r.Bytes()
	}
	if f&rowSub != 0 {
		row.Sub = r.Bytes()
		r.Require(len(row.Sub) > 0 && !row.Database)
	}
	if row.Bytes = r.Bytes(); len(row.Bytes) == 0 {
		return
	}
	if err := checkRow(row); err != nil {
		r.Fail(fmt.Errorf("%w: %w", ErrRow, err))
	}
}

var errLocal = errors.New("local fields")

// checkRow verifies that the row's bytes are whole, of the kind that its key says, and such as may be sent.
func checkRow(row *Row) error {
	if err := object.CheckRow(row.Bytes); err != nil {
		return err
	}
	if len(row.Sub) > 0 {
		var e object.ElementRow
		if err := e.DecodeRow(row.Bytes); err != nil || e.LocalFree() {
			return err
		}
		return errLocal
	}
	var k object.KeyRow
	if err := k.DecodeRow(row.Bytes); err != nil {
		return err
	}
	if !k.LocalFree() {
		return errLocal
	}
	return nil
}
