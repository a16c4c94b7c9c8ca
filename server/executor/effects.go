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
//	from a home     effects | [ 255 | hlc u64 ] | reply
//	from a primary  [ 255 | id u64 | pubsub.Copy u8 | [hlc u64] | effects ] | reply     no reply begins with 255
//
//	effects = count | event ... | count | message ...
//	event   = name | db u8 | key
//	message = shard u8 | channel | payload
//
// Counts are uvarints, and each string has its length before it. 128 is added to the pubsub.Copy if the hlc of the write follows.
type effects struct {
	events   []command.Event
	messages []command.Message
	tag      push.Tag
}

const (
	withCopies  = 255
	withStamp   = 128
	beforeStamp = 255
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

// appendOfHome appends effects as a home sends them.
func (e *effects) appendOfHome(dst []byte) []byte {
	dst = e.append(dst)
	if at := e.tag.Order.At; at != 0 {
		dst = binary.BigEndian.AppendUint64(append(dst, beforeStamp), uint64(at))
	}
	return dst
}

// cutOfHome is cutEffects for the reply of a home.
func cutOfHome(b []byte) (_ *effects, rest []byte, _ error) {
	e, rest, err := cutEffects(b)
	if e == nil || len(rest) == 0 || rest[0] != beforeStamp {
		return e, rest, err
	}
	r := codec.NewReader(rest[1:], errEffects)
	e.tag.Order = object.WriteOrder{At: object.HLC(r.Uint64()), Spanning: true}
	return e, r.Rest(), r.Err()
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
		e.messages = append(e.messages, command.Message{Shard: r.Uint8() != 0, Channel: r.Bytes(), Payload: r.Bytes(), Place: len(e.events)})
	}
	rest = r.Rest()
	if r.Err() != nil || len(e.events)+len(e.messages) == 0 {
		return nil, rest, r.Err()
	}
	return new(e), rest, nil
}

// publish sends the effects. e may be nil.
func (e *effects) publish(n *push.Notifier) {
	if e != nil {
		n.Publish(e.events, e.messages, e.tag)
	}
}

// Stored publishes the events of the step's write, once for each evaluation. It also publishes the messages if the write is committed.
func (t *Step) Stored() {
	var events []command.Event
	if at := t.batched.Order.At; !t.batched.Unchanged && (at == 0 || at != t.published) {
		t.published = at
		events = t.events.EventsOf(t.op)
	}
	var messages []command.Message
	if t.body != nil && t.batched.Final {
		messages = t.takeMessages()
	}
	t.publish(events, messages)
}

// takeMessages returns the messages that this node has evaluated, unless it has returned them before.
func (t *Step) takeMessages() []command.Message {
	if t.announced {
		return nil
	}
	messages := t.events.MessagesOf(t.op)
	t.announced = len(messages) > 0
	return messages
}

func (t *Step) publish(events []command.Event, messages []command.Message) {
	if len(events)+len(messages) > 0 {
		t.events.Publish(events, messages, push.Tag{Order: t.batched.Order})
	}
}

// beforeEffects keeps the order of the events and messages of a step that is about to start.
func (x *Executor) beforeEffects(t *Step) {
	if x.Published.Pending() && command.MayPublish(t.op) {
		x.Published.Await() // another node may publish its messages
	}
	if t.call.Multi != nil && (t.events.Classes() != 0 || command.MayPublish(t.op)) {
		t.open = t.events.Open()
	}
}

// finishEffects publishes what a finished step has left to its client's node.
func (x *Executor) finishEffects(t *Step) {
	if t.call.Err == nil && t.body != nil {
		t.publish(nil, t.takeMessages())
		t.events.Expect(command.MessagesOf(t.op), &x.Published)
	}
	if t.call.Err == nil && t.effects != nil {
		t.effects.publish(t.events)
		t.events.Expect(t.effects.messages, &x.Published)
	}
	if t.open != nil {
		t.open.Close()
	}
	t.effects = nil
	t.open = nil
}

// PublishKeyless publishes the messages of a script that has ended without touching a key.
func (x *Executor) PublishKeyless(script command.Op) {
	events, messages := x.shared.opt.Events, command.MessagesOf(script)
	events.Publish(nil, messages, push.Tag{})
	events.Expect(messages, &x.Published)
}
