package executor

import (
	"encoding/binary"
	"errors"

	"github.com/rondokv/rondo/cluster/codec"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/internal/push"
)

// effects are the keyspace events and the messages of a transaction that has run at a home. They precede its reply, also in the receipt.
// So the client's node publishes them once, even if the home fails after the commit.
//
//	effects = count | event ... | count | message ...
//	event   = name | db u8 | key
//	message = shard u8 | channel | payload
//
// Counts are uvarints, and each string has its length before it.
type effects struct {
	events   []command.Event
	messages []command.Message
}

var errEffects = errors.New("executor: the effects of a reply are malformed")

func (e *effects) append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(e.events)))
	for _, event := range e.events {
		dst = appendString(append(appendString(dst, event.Name), event.Key.DB), event.Key.Name)
	}
	dst = binary.AppendUvarint(dst, uint64(len(e.messages)))
	for _, m := range e.messages {
		shard := byte(0)
		if m.Shard {
			shard = 1
		}
		dst = appendString(appendString(append(dst, shard), m.Channel), m.Payload)
	}
	return dst
}

func appendString[S string | []byte](dst []byte, s S) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}

// cutEffects returns the effects at the start of b, or nil if there are none, and the rest of b. The effects point into b.
func cutEffects(b []byte) (_ *effects, rest []byte, _ error) {
	const leastBytes = 3 // of an event or a message
	var e effects
	r := codec.NewReader(b, errEffects)
	for range r.Count(leastBytes, len(b)) {
		e.events = append(e.events, command.Event{Name: string(r.Bytes()), Key: object.KeyRef{DB: r.Uint8(), Name: r.Bytes()}})
	}
	for range r.Count(leastBytes, len(b)) {
		e.messages = append(e.messages, command.Message{Shard: r.Uint8() != 0, Channel: r.Bytes(), Payload: r.Bytes()})
	}
	rest = r.Rest()
	if r.Err() != nil || len(e.events)+len(e.messages) == 0 {
		return nil, rest, r.Err()
	}
	return new(e), rest, nil
}

// publish sends the effects. e may be nil.
func (e *effects) publish(n *push.Notifier) {
	if e == nil {
		return
	}
	n.Notify(e.events)
	for _, m := range e.messages {
		n.Publish(m)
	}
}
