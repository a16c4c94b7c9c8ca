package tracking

import (
	"encoding/binary"
	"errors"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// kind is the type of a message between trackers. The values are on the wire.
type kind uint8

const (
	// To a replica:
	kindTrack kind = 1 // report the next change of these keys
	kindPing  kind = 2
	// From a replica:
	kindChanged kind = 3 // these keys have changed or expired, or are not tracked any more
	kindPong    kind = 4
	kindEnded   kind = 5 // the replica does not know the session, or has ended it
)

// messageBytes ends a message, so that it stays short and keeps its place on the link.
const messageBytes = 32 << 10

// message is the body of ask.Tracking. The package's comment has its bytes.
type message struct {
	kind    kind
	session uint64
	number  uint64
	keys    []object.KeyRef
}

// session is one side of the messages between a subscriber and a replica.
type session struct {
	id             uint64 // 0: there is no session
	sent, received uint64
}

// follows counts a received message, and reports whether no earlier message is missing.
func (s *session) follows(m message) bool {
	s.received++
	return m.number == s.received
}

// send sends keys in one or more messages, and reports whether the link has taken all of them. A refused message leaves a gap.
func (s *session) send(c Node, to object.NodeID, k kind, keys []object.KeyRef) (sent bool) {
	for sent = true; ; {
		s.sent++
		body := binary.BigEndian.AppendUint64(append(make([]byte, 0, 64), byte(k)), s.id)
		body = binary.AppendUvarint(body, s.sent)
		for ; len(keys) > 0 && len(body) < messageBytes; keys = keys[1:] {
			body = binary.AppendUvarint(append(body, keys[0].DB), uint64(len(keys[0].Name)))
			body = append(body, keys[0].Name...)
		}
		sent = c.SendToWatch(to, body) && sent
		if len(keys) == 0 {
			return sent
		}
	}
}

var errMalformed = errors.New("tracking: malformed message")

// parseMessage decodes a message. The keys refer to body.
func parseMessage(body []byte) (m message, ok bool) {
	in := codec.NewReader(body, errMalformed)
	m.kind, m.session, m.number = kind(in.Uint8()), in.Uint64(), in.Uvarint(1<<62)
	for in.Len() > 0 && in.Err() == nil {
		key := object.KeyRef{DB: in.Uint8()}
		key.Name = in.Take(int(in.Uvarint(uint64(len(body)))))
		if key.DB >= object.DBCount {
			return m, false
		}
		m.keys = append(m.keys, key)
	}
	return m, in.Err() == nil && m.session != 0
}
