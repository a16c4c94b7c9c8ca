package push

import (
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/server/command"
)

// Notifier publishes keyspace notifications. Its methods may be called concurrently, and never wait. The zero Notifier
// publishes nothing.
type Notifier struct {
	classes atomic.Uint32 // of type command.EventClass
	byKey   atomic.Bool   // the letter K
	byEvent atomic.Bool   // the letter E
	hub     atomic.Pointer[Hub]
}

// Attach sets the hub that delivers the notifications.
func (n *Notifier) Attach(h *Hub) { n.hub.Store(h) }

// eventLetters has the letter of each command.EventClass, in the order of their bits.
const eventLetters = "g$lshztxnmed"

// allEvents are the classes that A stands for.
const allEvents = 1<<8 - 1 | uint32(command.EventEvicted|command.EventModule)

// Configure applies a value of notify-keyspace-events. It ignores the letters of events that Rondo does not have.
func (n *Notifier) Configure(text string) {
	classes := uint32(0)
	for _, c := range text {
		if c == 'A' {
			classes |= allEvents
		} else if i := strings.IndexRune(eventLetters, c); i >= 0 {
			classes |= 1 << i
		}
	}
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

// EventsOf returns the events of an operation's latest evaluation. n may be nil.
func (n *Notifier) EventsOf(op command.Op) []command.Event {
	if n.Classes() == 0 {
		return nil
	}
	if o, ok := op.(command.Eventful); ok {
		return o.Events()
	}
	return nil
}

// NotifyOp publishes the events of an operation. n may be nil.
func (n *Notifier) NotifyOp(op command.Op) { n.Notify(n.EventsOf(op)) }

// Notify publishes events.
func (n *Notifier) Notify(events []command.Event) {
	for _, event := range events {
		n.notify(event.Name, event.Key)
	}
}

// Publish publishes the message of a script. REQUIRES: Attach was called.
func (n *Notifier) Publish(m command.Message) {
	topic := pubsub.Channel
	if m.Shard {
		topic = pubsub.Shard
	}
	n.hub.Load().Publish(&pubsub.Message{Topic: topic, Name: m.Channel, Payload: m.Payload})
}

func (n *Notifier) notify(name string, key object.KeyRef) {
	h := n.hub.Load()
	if h == nil || !h.anySubscribers() {
		return
	}
	db := strconv.Itoa(int(key.DB))
	if n.byKey.Load() {
		channel := append([]byte("__keyspace@"+db+"__:"), key.Name...)
		h.Publish(&pubsub.Message{Topic: pubsub.Channel, Event: true, Name: channel, Payload: []byte(name)})
	}
	if n.byEvent.Load() {
		channel := []byte("__keyevent@" + db + "__:" + name)
		h.Publish(&pubsub.Message{Topic: pubsub.Channel, Event: true, Name: channel, Payload: key.Name})
	}
}

// FieldsExpired implements cluster.ExpiryWatch.
func (n *Notifier) FieldsExpired(key object.KeyRef, last bool) {
	if n.Classes()&command.EventHash != 0 {
		n.notify("hexpired", key)
	}
	if last && n.Classes()&command.EventGeneric != 0 {
		n.notify("del", key)
	}
}

// KeyExpired implements cluster.ExpiryWatch.
func (n *Notifier) KeyExpired(key object.KeyRef) {
	if n.Classes()&command.EventExpired != 0 {
		n.notify("expired", key)
	}
}

// KeyEvicted publishes that a key was evicted because of maxmemory.
func (n *Notifier) KeyEvicted(key object.KeyRef) {
	if n.Classes()&command.EventEvicted != 0 {
		n.notify("evicted", key)
	}
}
