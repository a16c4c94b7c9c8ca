package wire

import (
	"encoding/binary"

	"github.com/rondokv/rondo/datatype/object"
)

// Forward hands a client's operation to the node that is to run it.
type Forward struct {
	Header
	Slot       object.Slot
	Write      bool
	ReadLevel  uint8 // quorum.Level
	WriteLevel uint8
	Sloppy     uint8 // bit 0: reads, bit 1: writes
	// Limit is the clock reading after which a write must not start; 0: none. The answer is StatusExpired then.
	Limit object.HLC
	// Origin asks for a Receipt with the rows; zero: none. The write must then get its stamp by Limit, and not only arrive by then.
	Origin Origin
	// Register says that the operation must run as a transaction.
	Register bool
	// Try is set for a transaction that its node may send again. It needs an Origin. Its stamp may be above Limit.
	// Without Register, it marks a blind write that may run as a tentative write.
	Try Try
	// Relay says that the sender cannot reach an earlier owner. The receiver passes the transaction on if it can reach one.
	Relay bool
	Body  []byte // the operation, as whoever runs it reads it
}

// Kind returns KindForward.
func (*Forward) Kind() Kind { return KindForward }

// Origin names a forwarded operation within its partition. It stays the same when the operation is passed on.
type Origin struct {
	Node object.NodeID // whose client waits
	Inc  object.Incarnation
	ID   uint64 // of that node's Forward
}

// Try is one sending of a transaction. All tries have the same Origin and Born, and at most one try is committed.
type Try struct {
	Born   object.HLC // the clock at the first try, which is below the stamps of all tries
	Number uint32     // 0 for the first try
}

const originLen, tryLen = 3 * 8, 8 + 4

// Flags in the body of a Forward and its reply.
const (
	forwardWrite    = 1 << 0
	forwardLimit    = 1 << 1 // Limit follows; without it Limit is 0
	forwardOrigin   = 1 << 2 // Origin follows; without it Origin is zero
	forwardRegister = 1 << 3
	forwardTry      = 1 << 4 // Try follows; without it Try is zero
	forwardRelay    = 1 << 5
	// sloppyBits are the bits that Forward.Sloppy may have.
	sloppyBits = 3

	replyCount = 1 << 0 // Count follows; without it Count is zero
)

func (m *Forward) bodySize() (s sizer) {
	s.add(2 + 4 + len(m.Body))
	if m.Limit != 0 {
		s.add(8)
	}
	if m.Origin != (Origin{}) {
		s.add(originLen)
	}
	if m.Try != (Try{}) {
		s.add(tryLen)
	}
	return s
}

func (m *Forward) appendBody(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint16(dst, uint16(m.Slot))
	flags := bit(m.Write, forwardWrite) | bit(m.Limit != 0, forwardLimit) | bit(m.Origin != Origin{}, forwardOrigin) | bit(m.Register, forwardRegister)
	flags |= bit(m.Try != Try{}, forwardTry) | bit(m.Relay, forwardRelay)
	dst = append(dst, flags, m.ReadLevel, m.WriteLevel, m.Sloppy)
	if m.Limit != 0 {
		dst = binary.BigEndian.AppendUint64(dst, uint64(m.Limit))
	}
	if m.Origin != (Origin{}) {
		dst = appendOrigin(dst, m.Origin)
	}
	if m.Try != (Try{}) {
		dst = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(dst, uint64(m.Try.Born)), m.Try.Number)
	}
	return append(dst, m.Body...)
}

func appendOrigin(dst []byte, o Origin) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(o.Node))
	dst = binary.BigEndian.AppendUint64(dst, uint64(o.Inc))
	return binary.BigEndian.AppendUint64(dst, o.ID)
}

func decodeForward(r reader, h Header) (Message, error) {
	return r.forward(&Forward{Header: h}), r.End()
}

func (r *reader) forward(m *Forward) *Forward {
	m.Slot = r.slot()
	f := r.flags(forwardWrite | forwardLimit | forwardOrigin | forwardRegister | forwardTry | forwardRelay)
	m.Write, m.Register, m.Relay = f&forwardWrite != 0, f&forwardRegister != 0, f&forwardRelay != 0
	m.ReadLevel, m.WriteLevel, m.Sloppy = r.Uint8(), r.Uint8(), r.flags(sloppyBits)
	if f&forwardLimit != 0 {
		m.Limit = object.HLC(r.Uint64())
		r.Require(m.Limit != 0)
	}
	if f&forwardOrigin != 0 {
		m.Origin = r.origin()
	}
	if f&forwardTry != 0 {
		m.Try = Try{Born: object.HLC(r.Uint64()), Number: r.Uint32()}
		r.Require(m.Try.Born != 0 && f&forwardOrigin != 0)
	}
	m.Body = r.Rest()
	return m
}

func (r *reader) origin() Origin {
	o := Origin{Node: object.NodeID(r.Uint64()), Inc: object.Incarnation(r.Uint64()), ID: r.Uint64()}
	r.Require(o != Origin{})
	return o
}

// ForwardReply answers a Forward.
type ForwardReply struct {
	Header
	Status Status
	Count  Count  // StatusUnavailable, StatusTimeout
	Body   []byte // StatusOK: the reply. StatusLevel, StatusError, and StatusUnable for a store that refuses: the error's text
}

// Kind returns KindForwardReply.
func (*ForwardReply) Kind() Kind { return KindForwardReply }

// Count is the figures of an error: "need 2 of 3 replicas, 1 reachable", "acks 1 of 2".
type Count struct {
	Have, Need, Of uint8
	DC             string
}

func (m *ForwardReply) bodySize() (s sizer) {
	s.add(2 + len(m.Body))
	if m.Count != (Count{}) {
		s.add(4 + len(m.Count.DC))
		s.bound(len(m.Count.DC), MaxDC)
	}
	return s
}

func (m *ForwardReply) appendBody(dst []byte) []byte {
	dst = append(dst, byte(m.Status), bit(m.Count != Count{}, replyCount))
	if m.Count != (Count{}) {
		dst = append(dst, m.Count.Have, m.Count.Need, m.Count.Of, byte(len(m.Count.DC)))
		dst = append(dst, m.Count.DC...)
	}
	return append(dst, m.Body...)
}

func decodeForwardReply(r reader, h Header) (Message, error) {
	return r.forwardReply(&ForwardReply{Header: h}), r.End()
}

func (r *reader) forwardReply(m *ForwardReply) *ForwardReply {
	m.Status = r.status()
	if r.flags(replyCount) != 0 {
		m.Count = Count{Have: r.Uint8(), Need: r.Uint8(), Of: r.Uint8()}
		m.Count.DC = string(r.Take(int(r.Uint8())))
		r.Require(m.Count != Count{})
	}
	m.Body = r.Rest()
	return m
}
