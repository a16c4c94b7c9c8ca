package wire

import (
	"fmt"
	"math/bits"
	"strconv"

	"github.com/rondokv/rondo/datatype/object"
)

// Message is a pointer to one of the types in the table of kinds. A message must not change once it was handed over for sending, since
// several envelopes may share it.
type Message interface {
	Head() *Header
	Kind() Kind
	// bodySize returns the length of the bytes that appendBody appends, and whether they exceed a bound.
	bodySize() sizer
	appendBody(dst []byte) []byte
}

// Header is what every message begins with. A reply repeats the request's Partition, ID and Asker.
type Header struct {
	Partition uint16
	Epoch     uint64             // of the sender's ring
	HLC       object.HLC         // the sender's clock as it sends
	ID        uint64             // names the request at who asks
	Asker     object.Incarnation // of the node that asks, so that replies to an earlier life of it are known
	Budget    uint32             // ms that the asker goes on waiting; 0 in replies
}

// Head returns the header itself.
func (h *Header) Head() *Header { return h }

// Status is how a request went. Values are for ever: append only.
type Status uint8

// The statuses.
const (
	StatusOK Status = iota
	// StatusShadowed: stored, but a greater stamp of another writer shadows it; the reply carries what does. No ack.
	StatusShadowed
	// StatusUnable: a row that the request needs cannot be read. Nothing was stored.
	StatusUnable
	// StatusEpoch: the request's epoch is older than the partition's stage allows, or newer than the replica knows.
	StatusEpoch
	// StatusNotReplica: the node is not a replica of the partition.
	StatusNotReplica
	// StatusOverloaded: the node's queues are full. Nothing was stored.
	StatusOverloaded
	// StatusExpired: the request's budget was used up before it was its turn, or the clock's ceiling was in the way. Nothing was stored.
	StatusExpired
	// StatusDrift: the sender's clock is too far ahead. Nothing was stored.
	StatusDrift
	// StatusFull: the disk has no room, or the node takes no more hints. Nothing was stored.
	StatusFull
	// StatusNoHint: a fallback was asked for what its hints hold and it holds none for the keys.
	StatusNoHint
	// StatusUnavailable: too few replicas are reachable for the level; nothing was stored. See ForwardReply.Count.
	StatusUnavailable
	// StatusTimeout: what became of the operation is not known. See ForwardReply.Count.
	StatusTimeout
	// StatusLevel: the level can never be met on this ring. Body is the text of the error.
	StatusLevel
	// StatusError: the operation was refused; Body is the text of the error.
	StatusError
	// StatusNotCopied: the node is to copy the partition and has not begun: it will have what a majority of the old owners has.
	StatusNotCopied
	// StatusMany: a key differs in more elements than the node can name, and nothing is sent of it. See Read.Few.
	StatusMany
	// StatusLocked: the node's rows do not count, because of a transaction or a higher ballot. See Guard. The rows of a Write are stored,
	// unless it is tentative.
	StatusLocked
	// StatusUnreachable: like StatusUnable, because the row is in a storage tier that does not answer.
	StatusUnreachable
	statusEnd // one past the last
)

var statusNames = [statusEnd]string{
	StatusOK:          "OK",
	StatusShadowed:    "Shadowed",
	StatusUnable:      "Unable",
	StatusEpoch:       "Epoch",
	StatusNotReplica:  "NotReplica",
	StatusOverloaded:  "Overloaded",
	StatusExpired:     "Expired",
	StatusDrift:       "Drift",
	StatusFull:        "Full",
	StatusNoHint:      "NoHint",
	StatusUnavailable: "Unavailable",
	StatusTimeout:     "Timeout",
	StatusLevel:       "Level",
	StatusError:       "Error",
	StatusNotCopied:   "NotCopied",
	StatusMany:        "Many",
	StatusLocked:      "Locked",
	StatusUnreachable: "Unreachable",
}

// String returns the status's name, for people.
func (s Status) String() string {
	if s >= statusEnd {
		return "status " + strconv.Itoa(int(s))
	}
	return statusNames[s]
}

var reasonNames = [reasonEnd]string{
	ReasonClient:    "client",
	ReasonWriteBack: "write-back",
	ReasonRepair:    "repair",
	ReasonHint:      "hint",
	ReasonTransfer:  "transfer",
}

// String returns the reason's name, for people.
func (r Reason) String() string {
	if r == 0 || r >= reasonEnd {
		return "reason " + strconv.Itoa(int(r))
	}
	return reasonNames[r]
}

// LongAbove is the Size above which a message is long. A link keeps the order of its long messages, and that of its short messages,
// but short messages overtake long ones.
const LongAbove = 256 << 10

// Size returns the length of m's frame in bytes as AppendFrame makes it, uncompressed. The error is ErrTooLarge: m is
// beyond the bounds and cannot be sent. Whoever stores first and sends then asks before it stores.
func Size(m Message) (int, error) {
	s := m.bodySize()
	s.add(headLen + crcLen)
	if s.over || s.n > MaxFrame {
		return 0, fmt.Errorf("%w: %s of %d bytes", ErrTooLarge, m.Kind(), s.n)
	}
	return s.n, nil
}

type sizer struct {
	n    int
	over bool
}

func (s *sizer) add(n int) { s.n += n }

func (s *sizer) bound(n, most int) {
	if n > most {
		s.over = true
	}
}

func bytesLen(b []byte) int { return uvarintLen(len(b)) + len(b) }

func uvarintLen(n int) int { return (bits.Len(uint(n)|1) + 6) / 7 }
