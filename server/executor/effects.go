package executor

import (
	"encoding/binary"
	"errors"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/push"
)

// effects are the keyspace events and the messages of a write that another node has run. They precede its reply, also in the receipt.
// So the client's node publishes them, even if that node fails after the commit.
//
// A home leaves all publishing to the client's node. A primary publishes too, since only it knows the order of the writes. The client's
// node then sends copies, and a tag lets each subscriber's node drop one of the two.
//
//	from a home     effects | reply
//	from a primary  [ 255 | id u64 | pubsub.Copy u8 | [hlc u64] | effects ] | reply     no reply begins with 255
//
//	effects = count | event ... | count | message ...
//	event   = name | db u8 | key
//	message = shard u8 | channel | payload
//
// Counts are uvarints, and each string has its length before it. 128 is added to the pubsub.Copy if the hlc of the write follows,
// which needs wire.FeatureLevel9.
type effects struct {
	events   []command.Event
	messages []command.Message
	tag      push.Tag
}

const (
	withCopies = 255
	withStamp  = 128
	// maxCopyBytes limits the effects that a primary puts into a receipt. Larger effects have no copies.
	maxCopyBytes = 8 << 20
)

var errEffects = errors.New("executor: the effects of a reply are malformed")

// appendCopies appends effects as a primary sends them. It appends nothing if e is nil or has no tag.
func (e *effects) appendCopies(dst []byte) []byte {
	if e == nil || e.tag.ID == 0 {
		return dst
	}
	all := binary.BigEndian.AppendUint64(append(dst, withCopies), e.tag.ID)
	if at := e.tag.Order.At; at != 0 {
		all = binary.BigEndian.AppendUint64(append(all, byte(e.tag.Copy)|withStamp), uint64(at))
	} else {
		all = append(all, byte(e.tag.Copy))
	}
	all = e.append(all)
	if len(all)-len(dst) > maxCopyBytes {
		return dst
	}
	return all
}

// cutCopies is cutEffects for the reply of a primary.
func cutCopies(b []byte) (_ *effects, rest []byte, _ error) {
	if len(b) == 0 || b[0] != withCopies {
		return nil, b, nil
	}
	r := codec.NewReader(b[1:], errEffects)
	tag := push.Tag{ID: r.Uint64(), Copy: pubsub.Copy(r.Uint8())}
	if tag.Copy&withStamp != 0 {
		tag.Copy &^= withStamp
		tag.Order.At = object.HLC(r.Uint64())
	}
	r.Require(tag.Copy == pubsub.Spare || tag.Copy == pubsub.Substitute)
	if r.Err() != nil {
		return nil, nil, r.Err()
	}
	e, rest, err := cutEffects(r.Rest())
	if e != nil {
		e.tag = tag
	}
	return e, rest, err
}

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
	n.Notify(e.events, e.tag)
	n.Publish(e.messages, e.tag)
}
