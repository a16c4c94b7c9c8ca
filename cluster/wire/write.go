package wire

import (
	"encoding/binary"

	"github.com/rondokv/rondo/datatype/object"
)

// Write brings whole rows, which the receiver merges into its own. With For it keeps them as hints instead.
type Write struct {
	Header
	Slot    object.Slot
	Reason  Reason
	Tell    bool         // whether another write shadows the rows: StatusShadowed is wanted
	Last    object.HLC   // of the last stamp that it took, from Stamp on
	Stamp   object.Stamp // ReasonClient: the operation's own; for other reasons zero
	For     object.NodeID
	Acks    bool     // with For: the hint counts toward the level, so it must be kept or refused
	Receipt *Receipt // ReasonClient: of an operation that was forwarded with an Origin; else nil
	Commit  *Commit  // ReasonClient: the rows are those of the committed entry that Stamp names; else nil
	Guarded bool     // StatusLocked is wanted as by GuardEntries
	Frees   bool     // ReasonClient: as Step.Frees
	// Permitted says that the plain operation relies on the permission to write, so a fence withholds the ack. Guarded implies that.
	Permitted bool
	// Born is set in a tentative write, which the sender has not stored. The receiver stores the rows and keeps the receipt only if it
	// acknowledges them. StatusLocked says that it never will. The value is that of Try.Born.
	Born   object.HLC
	Rows   []Row
	Record *Record // ReasonClient: for the outbox; may be nil
}

// Kind returns KindWrite.
func (*Write) Kind() Kind { return KindWrite }

// ProvesReceipts reports whether the write has receipts that count as soon as it arrives, whatever becomes of its rows.
func (m *Write) ProvesReceipts() bool { return m.Born == 0 && (m.Receipt != nil || m.Commit != nil) }

// OnlyOverwrites reports whether a client's write has only rows that a store may defer.
func (m *Write) OnlyOverwrites() bool { return m.Reason == ReasonClient && OnlyOverwrites(m.Rows) }

// OnlyOverwrites reports whether some rows have keys, and a store may defer each of them.
func OnlyOverwrites(rows []Row) (some bool) {
	for i := range rows {
		if r := &rows[i]; !r.Database {
			if some = len(r.Sub) == 0 && object.IsOverwrite(r.Bytes); !some {
				break
			}
		}
	}
	return some
}

// Reason says why rows are written. Values are for ever: append only.
type Reason uint8

// The reasons.
const (
	ReasonClient    Reason = 1 // a client's write, by the node that stamped it
	ReasonWriteBack Reason = 2 // an answer waits until a quorum holds what it shows
	ReasonRepair    Reason = 3 // read repair: nobody waits
	ReasonHint      Reason = 4 // a hint being delivered
	ReasonTransfer  Reason = 5 // rows that a node which does not own them hands over before it deletes its own
	reasonEnd       Reason = 6 // one past the last
)

// Receipt names the forwarded operation that made a Write, and carries its reply. Replicas keep it for a while, so that the forwarding node can learn
// the reply although the primary has died.
type Receipt struct {
	Origin
	Reply []byte
}

// Flags in the body of a Write.
const (
	writeTell    = 1 << 0
	writeFor     = 1 << 1 // For follows; without it For is 0
	writeAcks    = 1 << 2
	writeReceipt = 1 << 3 // Receipt follows
	writeCommit  = 1 << 4 // Commit follows
	writeGuarded = 1 << 5
	writeFrees   = 1 << 6

	// In the byte of the reason:
	writePermitted = 1 << 7
	writeTentative = 1 << 6 // Born follows
)

func (m *Write) bodySize() (s sizer) {
	s.add(2 + 2 + 8 + 24)
	if m.For != 0 {
		s.add(8)
	}
	if m.Born != 0 {
		s.add(8)
	}
	if m.Receipt != nil {
		s.add(originLen + bytesLen(m.Receipt.Reply))
	}
	if m.Commit != nil {
		s.commit(m.Commit)
	}
	s.rows(m.Rows)
	s.record(m.Record)
	return s
}

func (m *Write) appendBody(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint16(dst, recordedSlot(m.Slot, m.Record))
	dst = append(dst, byte(m.Reason)|bit(m.Permitted, writePermitted)|bit(m.Born != 0, writeTentative))
	dst = append(dst, bit(m.Tell, writeTell)|bit(m.For != 0, writeFor)|bit(m.Acks, writeAcks)|
		bit(m.Receipt != nil, writeReceipt)|bit(m.Commit != nil, writeCommit)|bit(m.Guarded, writeGuarded)|bit(m.Frees, writeFrees))
	dst = binary.BigEndian.AppendUint64(dst, uint64(m.Last))
	dst = appendStamp(dst, m.Stamp)
	if m.For != 0 {
		dst = binary.BigEndian.AppendUint64(dst, uint64(m.For))
	}
	if m.Born != 0 {
		dst = binary.BigEndian.AppendUint64(dst, uint64(m.Born))
	}
	if r := m.Receipt; r != nil {
		dst = appendBytes(appendOrigin(dst, r.Origin), r.Reply)
	}
	if m.Commit != nil {
		dst = appendCommit(dst, m.Commit)
	}
	return appendRecord(appendRows(dst, m.Rows), m.Record)
}

func appendStamp(dst []byte, s object.Stamp) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(s.HLC))
	dst = binary.BigEndian.AppendUint64(dst, uint64(s.Node))
	return binary.BigEndian.AppendUint64(dst, uint64(s.Inc))
}

// writeMemory is a Write, its usual single row and its receipt in one piece of memory.
type writeMemory struct {
	Write
	rows    [1]Row
	receipt Receipt
}

func decodeWrite(r reader, h Header) (Message, error) {
	return r.write(&writeMemory{Write: Write{Header: h}}), r.End()
}

func (r *reader) write(one *writeMemory) *Write {
	m := &one.Write
	slot := r.Uint16()
	m.Slot = object.Slot(slot &^ slotRecorded)
	r.Require(m.Slot < object.SlotCount)
	reason := r.Uint8()
	m.Reason, m.Permitted = Reason(reason&^(writePermitted|writeTentative)), reason&writePermitted != 0
	if m.Reason == 0 || m.Reason >= reasonEnd {
		r.Fail(ErrUnknown)
	}
	f := r.flags(writeTell | writeFor | writeAcks | writeReceipt | writeCommit | writeGuarded | writeFrees)
	m.Frees = f&writeFrees != 0
	m.Tell, m.Acks, m.Guarded = f&writeTell != 0, f&writeAcks != 0, f&writeGuarded != 0
	m.Last = object.HLC(r.Uint64())
	m.Stamp = r.stamp()
	if f&writeFor != 0 {
		m.For = object.NodeID(r.Uint64())
		r.Require(m.For != 0)
	}
	if reason&writeTentative != 0 {
		m.Born = object.HLC(r.Uint64())
		r.Require(m.Born != 0)
	}
	if f&writeReceipt != 0 {
		m.Receipt = &one.receipt
		m.Receipt.Origin, m.Receipt.Reply = r.origin(), r.Bytes()
	}
	if f&writeCommit != 0 {
		m.Commit = new(r.commit())
	}
	m.Rows, m.Record = r.rows(&one.rows), r.record(slot)
	return m
}

// WriteReply answers a Write. StatusOK is an ack: the rows, or greater ones, are as durable there as the policy says.
type WriteReply struct {
	Header
	Status Status
	Rows   []Row // StatusShadowed: what shadows the write
}

// Kind returns KindWriteReply.
func (*WriteReply) Kind() Kind { return KindWriteReply }

func (m *WriteReply) bodySize() (s sizer) {
	s.add(1)
	s.rows(m.Rows)
	return s
}

func (m *WriteReply) appendBody(dst []byte) []byte {
	return appendRows(append(dst, byte(m.Status)), m.Rows)
}

func decodeWriteReply(r reader, h Header) (Message, error) {
	return r.writeReply(&WriteReply{Header: h}), r.End()
}

func (r *reader) writeReply(m *WriteReply) *WriteReply {
	m.Status, m.Rows = r.status(), r.rows(nil)
	return m
}
