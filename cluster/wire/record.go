package wire

import (
	"encoding/binary"

	"github.com/rondokv/rondo/datatype/object"
)

// Record travels with a client's write, and each node that stores the write puts it into its outbox.
//
//	record = stamp | owner u64 | events bytes | parts u16 | cut hlc u64, unless parts is 0
type Record struct {
	Stamp  object.Stamp  // names the record
	Owner  object.NodeID // delivers it
	Events []byte        // as package outbox encodes them

	// The records of a transaction over several slots share these fields, so that a restore takes all or none. They are 0 for other writes.
	Parts uint16     // the number of records
	Cut   object.HLC // above all stamps of the transaction, and before its commit
}

// slotRecorded is the bit in the slot of a Write or an Entry that says that a Record follows the rows.
const slotRecorded = 1 << 14

// recordedSlot returns a slot with that bit, unless r is nil.
func recordedSlot(slot object.Slot, r *Record) uint16 {
	if r == nil {
		return uint16(slot)
	}
	return uint16(slot) | slotRecorded
}

func (s *sizer) record(r *Record) {
	if r != nil {
		s.add(stampLen + 8 + bytesLen(r.Events) + 2 + 8*int(min(r.Parts, 1)))
	}
}

func appendRecord(dst []byte, r *Record) []byte {
	if r == nil {
		return dst
	}
	dst = appendBytes(binary.BigEndian.AppendUint64(appendStamp(dst, r.Stamp), uint64(r.Owner)), r.Events)
	if dst = binary.BigEndian.AppendUint16(dst, r.Parts); r.Parts == 0 {
		return dst
	}
	return binary.BigEndian.AppendUint64(dst, uint64(r.Cut))
}

// record reads the record that a slot has announced, if any.
func (r *reader) record(slot uint16) *Record {
	if slot&slotRecorded == 0 {
		return nil
	}
	record := &Record{Stamp: r.stamp(), Owner: object.NodeID(r.Uint64()), Events: r.Bytes(), Parts: r.Uint16()}
	if record.Parts != 0 {
		record.Cut = object.HLC(r.Uint64())
	}
	return record
}
