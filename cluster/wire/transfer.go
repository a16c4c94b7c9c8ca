package wire

import (
	"encoding/binary"

	"github.com/rondokv/rondo/datatype/object"
)

// Compare asks a replica to compare its hash tree of the partition with the asker's.
type Compare struct {
	Header
	Body []byte // a question of repair, an audit or a move; its first byte says which
}

// Kind returns KindCompare.
func (*Compare) Kind() Kind { return KindCompare }

func (m *Compare) bodySize() sizer { return sizer{n: 1 + len(m.Body)} }

func (m *Compare) appendBody(dst []byte) []byte { return append(append(dst, reserved), m.Body...) }

func decodeCompare(r reader, h Header) (Message, error) {
	m := &Compare{Header: h, Body: r.foreign()}
	return m, r.End()
}

// Compared answers a Compare.
type Compared struct {
	Header
	Status Status
	Body   []byte // StatusOK: the answer to that question
}

// Kind returns KindCompared.
func (*Compared) Kind() Kind { return KindCompared }

func (m *Compared) bodySize() sizer { return sizer{n: 1 + len(m.Body)} }

func (m *Compared) appendBody(dst []byte) []byte {
	return append(append(dst, byte(m.Status)), m.Body...)
}

func decodeCompared(r reader, h Header) (Message, error) {
	m := &Compared{Header: h, Status: r.status(), Body: r.Rest()}
	return m, r.End()
}

// Fetch asks for rows of the partition: those with engine keys in [From, To), in order, about Limit bytes of them. The keys
// are object.AppendRowKey's, which are equal on all nodes.
type Fetch struct {
	Header
	From, To []byte
	Limit    uint32 // bytes of rows; at least one row comes
}

// Kind returns KindFetch.
func (*Fetch) Kind() Kind { return KindFetch }

func (m *Fetch) bodySize() sizer { return sizer{n: bytesLen(m.From) + bytesLen(m.To) + 4} }

func (m *Fetch) appendBody(dst []byte) []byte {
	dst = appendBytes(appendBytes(dst, m.From), m.To)
	return binary.BigEndian.AppendUint32(dst, m.Limit)
}

func decodeFetch(r reader, h Header) (Message, error) {
	m := &Fetch{Header: h, From: r.Bytes(), To: r.Bytes(), Limit: r.Uint32()}
	return m, r.End()
}

// Fetched answers a Fetch.
type Fetched struct {
	Header
	Status Status
	Rows   []KeyedRow // in order of their engine keys
	Next   []byte     // where to go on; empty: that was all
}

// Kind returns KindFetched.
func (*Fetched) Kind() Kind { return KindFetched }

// KeyedRow is a row and the slot of its key; of a database row the first slot of the partition.
type KeyedRow struct {
	Slot object.Slot
	Row
}

// run returns how many rows from the first on are of one slot.
func run(rows []KeyedRow) int {
	n := 1
	for n < len(rows) && rows[n].Slot == rows[0].Slot {
		n++
	}
	return n
}

func (m *Fetched) bodySize() (s sizer) {
	s.bound(len(m.Rows), MaxRows)
	s.add(1 + bytesLen(m.Next) + uvarintLen(len(m.Rows)))
	for rows := m.Rows; len(rows) > 0; {
		n := run(rows)
		s.add(2 + uvarintLen(n))
		for i := range rows[:n] {
			s.row(&rows[i].Row)
		}
		rows = rows[n:]
	}
	return s
}

func (m *Fetched) appendBody(dst []byte) []byte {
	dst = appendBytes(append(dst, byte(m.Status)), m.Next)
	dst = binary.AppendUvarint(dst, uint64(len(m.Rows)))
	for rows := m.Rows; len(rows) > 0; {
		n := run(rows)
		dst = binary.BigEndian.AppendUint16(dst, uint16(rows[0].Slot))
		dst = binary.AppendUvarint(dst, uint64(n))
		for i := range rows[:n] {
			dst = appendRow(dst, &rows[i].Row)
		}
		rows = rows[n:]
	}
	return dst
}

func decodeFetched(r reader, h Header) (Message, error) {
	m := &Fetched{Header: h, Status: r.status(), Next: r.Bytes()}
	n := r.Count(minRow, MaxRows)
	if n == 0 {
		return m, r.End()
	}
	m.Rows = make([]KeyedRow, n)
	for rest := m.Rows; len(rest) > 0 && r.Err() == nil; {
		slot := r.slot()
		n := r.Count(minRow, len(rest))
		if n == 0 || len(rest) < len(m.Rows) && slot == m.Rows[len(m.Rows)-len(rest)-1].Slot {
			r.Fail(ErrMalformed)
			break
		}
		for i := range rest[:n] {
			rest[i].Slot = slot
			if r.row(&rest[i].Row); r.Err() != nil {
				break
			}
		}
		rest = rest[n:]
	}
	return m, r.End()
}
