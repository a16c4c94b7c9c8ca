package paxos

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/rondokv/rondo/internal/codec"
)

// The versions of the formats. Each new field needs a new version; the package comment draws the bytes.
const (
	messageVersion = 1
	stateVersion   = 1
)

const (
	messageHead = 2 + 8 + 32 + 8 + 8 + 16
	stateHead   = 2 + 8 + 32 + 16 + 16
	crcLen      = 4

	// MaxMessage is the length of the longest message, in bytes.
	MaxMessage = messageHead + 16 + MaxValue
	// MaxState is the length of the longest state, in bytes.
	MaxState = stateHead + MaxValue + crcLen

	stateDecided = 1 // a flag
)

// AppendMessage appends the bytes of m. They have no checksum: frames do.
//
// REQUIRES: m is one that Ready, Tell or Refuse made, or that DecodeMessage returned.
func AppendMessage(dst []byte, m Message) []byte {
	dst = append(dst, messageVersion, byte(m.Kind))
	dst = binary.BigEndian.AppendUint64(dst, m.Epoch)
	dst = append(dst, m.Parent[:]...)
	dst = binary.BigEndian.AppendUint64(dst, uint64(m.From))
	dst = binary.BigEndian.AppendUint64(dst, uint64(m.To))
	dst = appendBallot(dst, m.Ballot)
	switch m.Kind {
	case Promise:
		dst = appendBallot(dst, m.AcceptedBallot)
	case Reject:
		dst = appendBallot(dst, m.Promised)
	case Elsewhere:
		dst = binary.BigEndian.AppendUint64(dst, m.Known)
	}
	return append(dst, m.Value...)
}

// DecodeMessage decodes bytes of AppendMessage and refuses all others. The message's Value points into b, which must not change
// afterwards.
func DecodeMessage(b []byte) (Message, error) {
	if len(b) > MaxMessage {
		return Message{}, fmt.Errorf("decode message: %w: %d bytes", ErrMalformed, len(b))
	}
	r := reader{codec.NewReader(b, ErrMalformed)}
	if v := r.Uint8(); len(b) > 0 && v != messageVersion {
		return Message{}, fmt.Errorf("decode message: %w %d, this node speaks %d", ErrVersion, v, messageVersion)
	}
	m := Message{Kind: Kind(r.Uint8()), Epoch: r.Uint64(), Parent: r.hash(), From: NodeID(r.Uint64()), To: NodeID(r.Uint64()), Ballot: r.ballot()}
	switch m.Kind {
	case Promise:
		m.AcceptedBallot = r.ballot()
	case Reject:
		m.Promised = r.ballot()
	case Elsewhere:
		m.Known = r.Uint64()
	}
	m.Value = r.Rest()
	if r.Err() != nil {
		return Message{}, fmt.Errorf("decode message: %w: %s of %d bytes", ErrMalformed, m.Kind, len(b))
	}
	if err := m.check(); err != nil {
		return Message{}, fmt.Errorf("decode message: %w", err)
	}
	return m, nil
}

// AppendState appends the bytes of s, with their checksum.
//
// REQUIRES: s is one that Ready made or DecodeState returned.
func AppendState(dst []byte, s State) []byte {
	start := len(dst)
	flags := byte(0)
	if s.Decided {
		flags = stateDecided
	}
	dst = append(dst, stateVersion, flags)
	dst = binary.BigEndian.AppendUint64(dst, s.Epoch)
	dst = append(dst, s.Parent[:]...)
	dst = appendBallot(dst, s.Promised)
	dst = appendBallot(dst, s.Accepted)
	dst = append(dst, s.Value...)
	return appendSum(dst, start)
}

// DecodeState decodes bytes of AppendState and refuses all others. The state's Value points into b, which must not change
// afterwards. A node that gets an error here must not vote again under its id.
func DecodeState(b []byte) (State, error) {
	body, err := cutSum(b, MaxState)
	if err != nil {
		return State{}, fmt.Errorf("decode state: %w", err)
	}
	r := reader{codec.NewReader(body, ErrMalformed)}
	if v := r.Uint8(); v != stateVersion {
		return State{}, fmt.Errorf("decode state: %w %d, this node knows %d", ErrVersion, v, stateVersion)
	}
	flags := r.Uint8()
	s := State{Decided: flags == stateDecided, Epoch: r.Uint64(), Parent: r.hash(), Promised: r.ballot(), Accepted: r.ballot()}
	s.Value = r.Rest()
	if r.Err() != nil || flags > stateDecided {
		return State{}, fmt.Errorf("decode state: %w: flags %d, %d bytes", ErrMalformed, flags, len(b))
	}
	if err := s.check(); err != nil {
		return State{}, fmt.Errorf("decode state: %w", err)
	}
	return s, nil
}

func appendBallot(dst []byte, b Ballot) []byte {
	dst = binary.BigEndian.AppendUint64(dst, b.Round)
	return binary.BigEndian.AppendUint64(dst, uint64(b.Node))
}

// appendSum appends the crc32c of the bytes from start on.
func appendSum(dst []byte, start int) []byte {
	return binary.BigEndian.AppendUint32(dst, checksum(dst[start:]))
}

// cutSum verifies and removes the checksum. The result has at least the version byte.
func cutSum(b []byte, limit int) ([]byte, error) {
	if len(b) <= crcLen || len(b) > limit {
		return nil, fmt.Errorf("%w: %d bytes", ErrMalformed, len(b))
	}
	body := b[: len(b)-crcLen : len(b)-crcLen]
	if binary.BigEndian.Uint32(b[len(body):]) != checksum(body) {
		return nil, ErrCorrupt
	}
	return body, nil
}

func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// reader reads the fields of messages and states.
type reader struct{ codec.Reader }

func (r *reader) hash() (h Hash) {
	copy(h[:], r.Take(len(h)))
	return h
}

func (r *reader) ballot() Ballot { return Ballot{Round: r.Uint64(), Node: NodeID(r.Uint64())} }
