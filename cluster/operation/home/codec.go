package home

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

var errMalformed = errors.New("home: a message is cut short or malformed")

func appendLimits(dst []byte, l span.Limits) []byte {
	for _, n := range [...]int64{int64(l.Keys), int64(l.Bytes), int64(l.Time)} {
		dst = binary.AppendUvarint(dst, uint64(max(n, 0)))
	}
	return dst
}

// cutLimits lowers l to the limits of a body, and returns the rest of the body.
func cutLimits(l *span.Limits, body []byte) ([]byte, error) {
	r := codec.NewReader(body, errMalformed)
	lower := func(limit int64) int64 {
		if n := r.Uvarint(math.MaxInt64); n > 0 && n < uint64(limit) {
			return int64(n)
		}
		return limit
	}
	*l = span.Limits{Keys: int(lower(int64(l.Keys))), Bytes: int(lower(int64(l.Bytes))), Time: timing.Time(lower(int64(l.Time)))}
	return r.Rest(), r.Err()
}

// reply is the result of one member of a batch.
type reply struct {
	home       wire.Home // for later transactions
	partitions int
	keys       []touchedKey
	unfinished *span.Unfinished
}

type touchedKey struct {
	object.KeyRef
	written bool // the batch has changed its slot
}

func (m *reply) append(dst []byte) []byte {
	dst = binary.AppendUvarint(binary.BigEndian.AppendUint16(dst, uint16(m.home)), uint64(m.partitions))
	dst = binary.AppendUvarint(dst, uint64(len(m.keys)))
	for _, k := range m.keys {
		written := byte(0)
		if k.written {
			written = 1
		}
		dst = append(binary.AppendUvarint(append(dst, k.DB, written), uint64(len(k.Name))), k.Name...)
	}
	u := m.unfinished
	if u == nil {
		return append(dst, 0)
	}
	dst = binary.AppendUvarint(dst, uint64(len(u.Slots)))
	for _, slot := range u.Slots {
		dst = binary.BigEndian.AppendUint16(dst, uint16(slot))
	}
	for _, n := range [...]uint64{uint64(u.ID.HLC), uint64(u.ID.Node), uint64(u.ID.Inc)} {
		dst = binary.BigEndian.AppendUint64(dst, n)
	}
	return dst
}

// cutReply reads the bytes of append, and returns the bytes after them. The keys point into b.
func cutReply(b []byte) (m reply, rest []byte, err error) {
	r := codec.NewReader(b, errMalformed)
	m.home, m.partitions = wire.Home(r.Uint16()), int(r.Uvarint(object.SlotCount))
	r.Require(m.home <= object.SlotCount)
	m.keys = make([]touchedKey, r.Count(3, math.MaxInt))
	for i := range m.keys {
		k := &m.keys[i]
		k.DB, k.written, k.Name = r.Uint8(), r.Uint8() != 0, r.Bytes()
		r.Require(k.DB < object.DBCount)
	}
	if n := r.Count(2, object.SlotCount); n > 0 {
		u := &span.Unfinished{Slots: make([]object.Slot, n)}
		for i := range u.Slots {
			u.Slots[i] = object.Slot(r.Uint16())
			r.Require(u.Slots[i] < object.SlotCount)
		}
		u.ID = object.Stamp{HLC: object.HLC(r.Uint64()), Node: object.NodeID(r.Uint64()), Inc: object.Incarnation(r.Uint64())}
		m.unfinished = u
	}
	return m, r.Rest(), r.Err()
}
