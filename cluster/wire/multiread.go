package wire

import (
	"encoding/binary"

	"github.com/rondokv/rondo/datatype/object"
)

// MultiRead asks a node for keys of many slots. It concerns no single partition.
type MultiRead struct {
	Header
	// Guarded asks for the check of GuardEntries.
	Guarded bool
	Slots   []SlotRead
}

// SlotRead is one slot of a MultiRead.
type SlotRead struct {
	Slot object.Slot
	// States asks for the keys themselves, beside their digest.
	States bool
	Keys   []object.KeyRef
	// Elements is nil, or has for each key the few elements to read, as object.AppendRef encodes them.
	Elements [][]byte
}

// The flags of a SlotRead.
const slotStates, slotElements = 1, 2

// Kind returns KindMultiRead.
func (*MultiRead) Kind() Kind { return KindMultiRead }

func (m *MultiRead) bodySize() (s sizer) {
	s.bound(len(m.Slots), object.SlotCount)
	s.add(1 + uvarintLen(len(m.Slots)))
	for i := range m.Slots {
		keys := m.Slots[i].Keys
		s.bound(len(keys), MaxKeys)
		s.add(3 + uvarintLen(len(keys)))
		for _, k := range keys {
			s.add(1 + bytesLen(k.Name))
		}
		for _, refs := range m.Slots[i].Elements {
			s.add(bytesLen(refs))
		}
	}
	return s
}

func (m *MultiRead) appendBody(dst []byte) []byte {
	dst = binary.AppendUvarint(append(dst, bit(m.Guarded, 1)), uint64(len(m.Slots)))
	for i := range m.Slots {
		s := &m.Slots[i]
		dst = append(binary.BigEndian.AppendUint16(dst, uint16(s.Slot)), bit(s.States, slotStates)|bit(s.Elements != nil, slotElements))
		dst = binary.AppendUvarint(dst, uint64(len(s.Keys)))
		for _, k := range s.Keys {
			dst = appendBytes(append(dst, k.DB), k.Name)
		}
		for _, refs := range s.Elements {
			dst = appendBytes(dst, refs)
		}
	}
	return dst
}

func decodeMultiRead(r reader, h Header) (Message, error) {
	const minSlot, minKey = 6, 2
	m := &MultiRead{Header: h, Guarded: r.flags(1) != 0}
	m.Slots = make([]SlotRead, r.Count(minSlot, object.SlotCount))
	keys := make([]object.KeyRef, 0, len(m.Slots))
	for i := range m.Slots {
		s, first := &m.Slots[i], len(keys)
		s.Slot = r.slot()
		flags := r.flags(slotStates | slotElements)
		s.States = flags&slotStates != 0
		for range r.Count(minKey, MaxKeys) {
			keys = append(keys, object.KeyRef{DB: r.database(), Name: r.Bytes()})
		}
		s.Keys = keys[first:len(keys):len(keys)]
		r.Require(len(s.Keys) > 0)
		for flags&slotElements != 0 && len(s.Elements) < len(s.Keys) {
			s.Elements = append(s.Elements, r.Bytes())
		}
	}
	return m, r.End()
}

// MultiReadReply answers a MultiRead. With StatusOK it has one element for each slot of the request.
type MultiReadReply struct {
	Header
	Status Status
	Slots  []SlotReply
}

// SlotReply describes the durable rows of a SlotRead's keys. The zero value says that the slot needs a Read.
type SlotReply struct {
	Digest uint64 // of all keys; never 0
	States []byte // if they were asked for. For each key: a length u32, and the bytes of object.AppendLent
}

// Kind returns KindMultiReadReply.
func (*MultiReadReply) Kind() Kind { return KindMultiReadReply }

func (m *MultiReadReply) bodySize() (s sizer) {
	s.bound(len(m.Slots), object.SlotCount)
	s.add(1 + uvarintLen(len(m.Slots)))
	for i := range m.Slots {
		s.add(8 + bytesLen(m.Slots[i].States))
	}
	return s
}

func (m *MultiReadReply) appendBody(dst []byte) []byte {
	dst = binary.AppendUvarint(append(dst, byte(m.Status)), uint64(len(m.Slots)))
	for i := range m.Slots {
		dst = appendBytes(binary.BigEndian.AppendUint64(dst, m.Slots[i].Digest), m.Slots[i].States)
	}
	return dst
}

func decodeMultiReadReply(r reader, h Header) (Message, error) {
	const minSlot = 9
	m := &MultiReadReply{Header: h, Status: r.status()}
	if n := r.Count(minSlot, object.SlotCount); n > 0 {
		m.Slots = make([]SlotReply, n)
	}
	for i := range m.Slots {
		m.Slots[i] = SlotReply{Digest: r.Uint64(), States: r.Bytes()}
	}
	return m, r.End()
}
