package audit

import (
	"bytes"
	"encoding/binary"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

const recordVersion = 1

// Record is what an owner stores about the audits of a partition. The zero Record is that of an unaudited partition.
type Record struct {
	// Audited says that every difference between this owner and other audited owners has a journal entry.
	Audited bool
	// Next is the engine key up to which the current pass has compared all owners; empty at the beginning.
	Next []byte
	// Ended is when the last pass ended.
	Ended object.HLC
	// Unswept is the time up to which dead rows may lack journal entries; 0 if none does. Swept is the key up to which they are purged.
	Unswept object.HLC
	Swept   []byte
}

// Position returns the key at which the current pass over a partition's span continues.
func (r *Record) Position(partition object.Span) []byte { return object.MaxKey(r.Next, partition.Lo) }

// Advance notes that all owners have compared a range, and reports whether that has ended a pass. A range after a gap does not count.
func (r *Record) Advance(compared, partition object.Span, now object.HLC) (ended bool) {
	switch {
	case bytes.Compare(compared.Lo, r.Position(partition)) > 0:
	case bytes.Equal(compared.Hi, partition.Hi):
		r.Audited, r.Next, r.Ended = true, nil, now
		return true
	case r.Audited: // an operator may have begun the pass again
		r.Next = compared.Hi
	default:
		r.Next = object.MaxKey(r.Next, compared.Hi)
	}
	return false
}

// Append appends the record's bytes.
func (r *Record) Append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(appendBool(append(dst, recordVersion), r.Audited), uint64(r.Ended))
	dst = binary.BigEndian.AppendUint64(dst, uint64(r.Unswept))
	return appendKey(appendKey(dst, r.Next), r.Swept)
}

// ParseRecord reads a record, whose keys point into b.
func ParseRecord(b []byte) (Record, error) {
	r := codec.NewReader(b, ErrMalformed)
	r.Require(r.Uint8() == recordVersion)
	record := Record{Audited: r.Uint8() == 1, Ended: object.HLC(r.Uint64()), Unswept: object.HLC(r.Uint64()), Next: r.Bytes(), Swept: r.Bytes()}
	return record, r.End()
}

func appendBool(dst []byte, b bool) []byte {
	if b {
		return append(dst, 1)
	}
	return append(dst, 0)
}
