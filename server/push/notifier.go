package push

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/keyspace/expiry"
	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/command"
)

// Notifier publishes keyspace notifications. Its methods may be called concurrently, and never wait. The zero Notifier
// publishes nothing.
type Notifier struct {
	classes atomic.Uint32 // of type command.EventClass
	feed    atomic.Uint32 // the classes of the change feed
	byKey   atomic.Bool   // the letter K
	byEvent atomic.Bool   // the letter E
	hub     atomic.Pointer[Hub]

	mu         sync.Mutex // orders the changes of the letters
	configured bool       // this node has had letters of its own
}

// Attach sets the hub that delivers the notifications.
func (n *Notifier) Attach(h *Hub) {
	n.hub.Store(h)
	h.exchange.WatchEvents(n.inherit)
}

// Configure applies a value of notify-keyspace-events. It ignores the letters of events that Rondo does not have.
func (n *Notifier) Configure(text string) {
	n.mu.Lock()
	if n.configured = n.configured || text != ""; n.configured {
		n.applyLocked(text)
	}
	n.mu.Unlock()
	if h := n.hub.Load(); h != nil {
		h.exchange.AnnounceEvents(text)
	}
}

// inherit applies the letters of the other nodes, if this node was started without any. Otherwise their subscribers would miss the
// events of this node's keys.
func (n *Notifier) inherit(letters string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.configured {
		n.applyLocked(letters)
	}
}

func (n *Notifier) applyLocked(text string) {
	classes := uint32(command.EventClassesOf(text))
	n.byKey.Store(strings.Contains(text, "K"))
	n.byEvent.Store(strings.Contains(text, "E"))
	if !strings.ContainsAny(text, "KE") {
		classes = 0
	}
	n.classes.Store(classes)
}

// Classes returns the classes of events that are published. n may be nil.
func (n *Notifier) Classes() command.EventClass {
	if n == nil {
		return 0
	}
	return command.EventClass(n.classes.Load())
}

// SetFeed sets the classes of events that operations note for the change feed.
func (n *Notifier) SetFeed(classes command.EventClass) { n.feed.Store(uint32(classes)) }

// Noted returns the classes of events that operations must note. n may be nil.
func (n *Notifier) Noted() command.EventClass {
	if n == nil {
		return 0
	}
	return command.EventClass(n.classes.Load() | n.feed.Load())
}

// EventsOf returns the published events of an operation's latest evaluation. n may be nil.
func (n *Notifier) EventsOf(op command.Op) []command.Event {
	classes := n.Classes()
	if classes == 0 || op == nil {
		return nil
	}
	events, unwanted := op.Events(), func(e command.Event) bool { return e.Class&classes == 0 }
	if slices.ContainsFunc(events, unwanted) {
		return slices.DeleteFunc(slices.Clone(events), unwanted)
	}
	return events
}

// MessagesOf returns the messages of an operation's latest evaluation. Their places count only the events of EventsOf. n may be nil.
func (n *Notifier) MessagesOf(op command.Op) []command.Message {
	messages, classes := command.MessagesOf(op), n.Classes()
	if len(messages) == 0 || classes == 0 {
		return messages
	}
	messages = slices.Clone(messages)
	events, seen, published := op.Events(), 0, 0
	for i := range messages {
		for ; seen < min(messages[i].Place, len(events)); seen++ {
			if events[seen].Class&classes != 0 {
				published++
			}
		}
		messages[i].Place = published
	}
	return messages
}

// NotifyOp publishes the events of an operation. n may be nil.
func (n *Notifier) NotifyOp(op command.Op) { n.Publish(n.EventsOf(op), nil, Tag{}) }

// exchange returns nil if n is nil, or has no hub.
func (n *Notifier) exchange() *pubsub.Exchange {
	if n == nil {
		return nil
	}
	if h := n.hub.Load(); h != nil {
		return h.exchange
	}
	return nil
}

// Open is pubsub.Exchange.Open. It returns nil if n publishes nothing. n may be nil.
func (n *Notifier) Open() *pubsub.OpenWrite {
	if x := n.exchange(); x != nil {
		return x.Open()
	}
	return nil
}

// Expect adds the nodes with subscribers of some published messages to a Delivery. n may be nil.
func (n *Notifier) Expect(messages []command.Message, d *pubsub.Delivery) {
	x := n.exchange()
	for i := 0; x != nil && i < len(messages); i++ {
		x.Expect(&pubsub.Message{Topic: topicOfMessage(&messages[i]), Name: messages[i].Channel}, d)
	}
}

func topicOfMessage(m *command.Message) pubsub.Topic {
	if m.Shard {
		return pubsub.Shard
	}
	return pubsub.Channel
}

// Tag pairs the events and messages of one write with their copies, and orders them.
type Tag struct {
	// ID is random. The IDs of the events count up from it, and those of the messages count down. 0: there are no copies.
	ID   uint64
	Copy pubsub.Copy
	// Order is that of the write.
	Order object.WriteOrder
}

// at returns the ID of one event or message.
func (t Tag) at(offset int) uint64 {
	if t.ID == 0 {
		return 0
	}
	return t.ID + uint64(offset)
}

// NewTag returns the Tag of a write's originals. It returns the zero Tag if nobody listens, or a member cannot read copies. n may be nil.
func (n *Notifier) NewTag(messages []command.Message) Tag {
	if n == nil {
		return Tag{}
	}
	h := n.hub.Load()
	if h == nil {
		return Tag{}
	}
	shardHeard := func(m command.Message) bool {
		return m.Shard && (h.Subscribers(pubsub.Shard, m.Channel) > 0 || h.exchange.ShardWanted(m.Channel))
	}
	if !h.anySubscribers() && !slices.ContainsFunc(messages, shardHeard) {
		return Tag{}
	}
	return Tag{ID: 1<<62 + rand.Uint64N(1<<63)} // far from 0 in both directions
}

// Publish publishes the events and messages of one write, each message at its place among the events. n may be nil.
func (n *Notifier) Publish(events []command.Event, messages []command.Message, tag Tag) {
	if n.exchange() == nil {
		return
	}
	next := 0
	notifyUntil := func(end int) {
		for ; next < min(end, len(events)); next++ {
			n.notify(events[next].Name, events[next].Key, Tag{tag.at(2 * next), tag.Copy, tag.Order})
		}
	}
	for i := range messages {
		m := &messages[i]
		notifyUntil(m.Place)
		sent := pubsub.Message{Topic: topicOfMessage(m), Name: m.Channel, Payload: m.Payload, ID: tag.at(-1 - i), Copy: tag.Copy, Order: tag.Order}
		n.hub.Load().Publish(&sent, nil)
	}
	notifyUntil(len(events))
}

// notify publishes an event in its two channels, which take two IDs.
func (n *Notifier) notify(name string, key object.KeyRef, tag Tag) {
	h := n.hub.Load()
	if h == nil {
		return
	}
	if !h.anySubscribers() {
		h.exchange.Skip()
		return
	}
	db := strconv.Itoa(int(key.DB))
	publish := func(channel, payload []byte, id uint64) {
		h.Publish(&pubsub.Message{Topic: pubsub.Channel, Event: true, Name: channel, Payload: payload, ID: id, Copy: tag.Copy, Order: tag.Order}, nil)
	}
	if n.byKey.Load() {
		publish(append([]byte("__keyspace@"+db+"__:"), key.Name...), []byte(name), tag.at(0))
	}
	if n.byEvent.Load() {
		publish([]byte("__keyevent@"+db+"__:"+name), key.Name, tag.at(1))
	}
}

// Removed publishes the events of an expiry or an eviction.
func (n *Notifier) Removed(r expiry.Removal) {
	notify := func(class command.EventClass, name string) {
		if n.Classes()&class != 0 {
			n.notify(name, r.Key, Tag{Order: r.Order})
		}
	}
	switch r.Cause {
	case expiry.KeyExpired:
		notify(command.EventExpired, "expired")
	case expiry.KeyEvicted:
		notify(command.EventEvicted, "evicted")
	case expiry.FieldsExpired:
		notify(command.EventHash, "hexpired")
	case expiry.LastFieldsExpired:
		notify(command.EventHash, "hexpired")
		notify(command.EventGeneric, "del")
	}
}
