package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"slices"

	"github.com/rondokv/rondo/cluster/codec"
	"github.com/rondokv/rondo/engine/object"
)

// MaxParts limits the messages of an Envelope, and MaxPartSize the Size of each.
const (
	MaxParts    = 1024
	MaxPartSize = 4 << 10
)

// Envelope carries several short messages to one node in one frame.
//
// Deprecated: Only release 0.4 sent envelopes, and nodes no longer open them.
type Envelope struct {
	// Header has only a Budget, which links reduce while the envelope waits.
	Header
	// FirstBudget is the Budget before any wait.
	FirstBudget uint32
	Parts       []Message // no Envelope is among them
}

// NewEnvelope returns an envelope that expires with its last part. It never expires if a part has no budget.
//
// Deprecated: Send each message by itself.
func NewEnvelope(parts []Message) *Envelope {
	var longest uint32
	for _, m := range parts {
		budget := m.Head().Budget
		if budget == 0 {
			budget = math.MaxUint32
		}
		longest = max(longest, budget)
	}
	return &Envelope{Header: Header{Budget: longest}, FirstBudget: longest, Parts: parts}
}

// Open returns the parts that still have budget, and takes the envelope's wait off their budgets. Call it once.
func (m *Envelope) Open() []Message {
	if m.Budget >= m.FirstBudget {
		return m.Parts
	}
	waited, left := m.FirstBudget-m.Budget, m.Parts[:0]
	for _, part := range m.Parts {
		if h := part.Head(); h.Budget > waited {
			h.Budget -= waited
		} else if h.Budget != 0 {
			continue
		}
		left = append(left, part)
	}
	return left
}

// Kind returns KindEnvelope.
func (*Envelope) Kind() Kind { return KindEnvelope }

// A part has only those fields of its header that differ from the previous part.
const (
	partEpoch = 1 << iota
	partHLC
	partAsker
	partBudget

	partHeadLen = 14 // kind, flags, partition, id, length
)

func partFlags(h, previous *Header) byte {
	return bit(h.Epoch != previous.Epoch, partEpoch) | bit(h.HLC != previous.HLC, partHLC) |
		bit(h.Asker != previous.Asker, partAsker) | bit(h.Budget != previous.Budget, partBudget)
}

func (m *Envelope) bodySize() (s sizer) {
	s.bound(len(m.Parts), MaxParts)
	s.add(4 + uvarintLen(len(m.Parts)))
	previous := new(Header)
	for _, part := range m.Parts {
		body, f := part.bodySize(), partFlags(part.Head(), previous)
		s.bound(body.n, MaxPartSize)
		s.over = s.over || body.over || part.Kind() == KindEnvelope
		s.add(partHeadLen + body.n + 8*bits.OnesCount8(f&^partBudget) + 4*bits.OnesCount8(f&partBudget))
		previous = part.Head()
	}
	return s
}

func (m *Envelope) appendBody(dst []byte) []byte {
	dst = binary.AppendUvarint(binary.BigEndian.AppendUint32(dst, m.FirstBudget), uint64(len(m.Parts)))
	var previous Header
	for _, part := range m.Parts {
		dst = append(appendPartHead(append(dst, byte(part.Kind())), part.Head(), &previous), 0, 0)
		start := len(dst)
		dst = part.appendBody(dst)
		binary.BigEndian.PutUint16(dst[start-2:], uint16(len(dst)-start))
		previous = *part.Head()
	}
	return dst
}

func appendPartHead(dst []byte, h, previous *Header) []byte {
	f := partFlags(h, previous)
	dst = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint16(append(dst, f), h.Partition), h.ID)
	if f&partEpoch != 0 {
		dst = binary.BigEndian.AppendUint64(dst, h.Epoch)
	}
	if f&partHLC != 0 {
		dst = binary.BigEndian.AppendUint64(dst, uint64(h.HLC))
	}
	if f&partAsker != 0 {
		dst = binary.BigEndian.AppendUint64(dst, uint64(h.Asker))
	}
	if f&partBudget != 0 {
		dst = binary.BigEndian.AppendUint32(dst, h.Budget)
	}
	return dst
}

func (r *reader) partHead(previous Header) Header {
	h, f := previous, r.flags(partEpoch|partHLC|partAsker|partBudget)
	h.Partition, h.ID = r.Uint16(), r.Uint64()
	if f&partEpoch != 0 {
		h.Epoch = r.Uint64()
	}
	if f&partHLC != 0 {
		h.HLC = object.HLC(r.Uint64())
	}
	if f&partAsker != 0 {
		h.Asker = object.Incarnation(r.Uint64())
	}
	if f&partBudget != 0 {
		h.Budget = r.Uint32()
	}
	r.Require(f == partFlags(&h, &previous))
	return h
}

// decodeEnvelope returns the other parts with ErrRow, so that one damaged row does not fail unrelated operations.
func decodeEnvelope(r reader, h Header) (Message, error) {
	m := &Envelope{Header: h, FirstBudget: r.Uint32()}
	n := r.Count(partHeadLen, MaxParts)
	m.Parts = slices.Grow(m.Parts, n)
	var head Header
	var damaged error
	for range n {
		kind := Kind(r.Uint8())
		head = r.partHead(head)
		body := r.Take(int(r.Uint16()))
		r.Require(kind != KindEnvelope && len(body) <= MaxPartSize)
		if !kind.known() {
			r.Fail(ErrUnknown)
		}
		if r.Err() != nil {
			break
		}
		switch part, err := kinds[kind].decode(reader{Reader: codec.NewReader(body, ErrMalformed)}, head); {
		case err == nil:
			m.Parts = append(m.Parts, part)
		case errors.Is(err, ErrRow):
			damaged = err
		default:
			r.Fail(err)
		}
	}
	if err := r.End(); err != nil {
		return nil, fmt.Errorf("%w: %s", err, KindEnvelope)
	}
	return m, damaged
}
