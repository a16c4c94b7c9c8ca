package wire

import (
	"encoding/binary"

	"github.com/rondokv/rondo/engine/object"
)

// Record travels with a client's write, and each node that stores the write puts it into its outbox. It needs FeatureLevel7.
//
//	record = stamp | owner u64 | events bytes
type Record struct {
	Stamp  object.Stamp  // names the record
	Owner  object.NodeID // delivers it
	Events []byte        // as package outbox encodes them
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
		s.add(stampLen + 8 + bytesLen(r.Events))
	}
}

func appendRecord(dst []byte, r *Record) []byte {
	if r == nil {
		return dst
	}
	return appendBytes(binary.BigEndian.AppendUint64(appendStamp(dst, r.Stamp), uint64(r.Owner)), r.Events)
}

// record reads the record that a slot has announced, if any.
func (r *reader) record(slot uint16) *Record {
	if slot&slotRecorded == 0 {
		return nil
	}
	return &Record{Stamp: r.stamp(), Owner: object.NodeID(r.Uint64()), Events: r.Bytes()}
}
