package wire

import (
	"encoding/binary"

	"github.com/rondokv/rondo/datatype/object"
)

// Recall asks an owner for the receipt of a transaction. With the zero Origin it asks for all receipts of the partition, as a new owner does.
type Recall struct {
	Header
	Origin Origin
	Born   object.HLC // as in Try
}

// Recalled answers a Recall.
type Recalled struct {
	Header
	Status Status
	Found  bool
	// Horizon is the latest stamp whose receipt the owner may have lost or left out.
	Horizon object.HLC
	// Body is the reply in the receipt that was found. For a new owner it has the records of package receipt.
	Body []byte
}

// Kind returns KindRecall.
func (*Recall) Kind() Kind { return KindRecall }

// Kind returns KindRecalled.
func (*Recalled) Kind() Kind { return KindRecalled }

func (*Recall) bodySize() sizer { return sizer{n: originLen + 8} }

func (m *Recall) appendBody(dst []byte) []byte {
	return binary.BigEndian.AppendUint64(appendOrigin(dst, m.Origin), uint64(m.Born))
}

func decodeRecall(r reader, h Header) (Message, error) {
	origin := Origin{Node: object.NodeID(r.Uint64()), Inc: object.Incarnation(r.Uint64()), ID: r.Uint64()}
	m := &Recall{Header: h, Origin: origin, Born: object.HLC(r.Uint64())}
	return m, r.End()
}

func (m *Recalled) bodySize() (s sizer) {
	s.add(2 + 8 + len(m.Body))
	return s
}

func (m *Recalled) appendBody(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, byte(m.Status), bit(m.Found, 1)), uint64(m.Horizon))
	return append(dst, m.Body...)
}

func decodeRecalled(r reader, h Header) (Message, error) {
	m := &Recalled{Header: h, Status: r.status(), Found: r.flags(1) != 0, Horizon: object.HLC(r.Uint64()), Body: r.Rest()}
	return m, r.End()
}
