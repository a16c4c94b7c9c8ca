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
const eventLetters = "g$lshztxnme"

// allEvents are the classes that A stands for.
const allEvents = 1<<8 - 1 | uint32(command.EventEvicted)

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

// NotifyOp publishes the events of an operation. n may be nil.
func (n *Notifier) NotifyOp(op command.Op) {
	if n.Classes() == 0 {
		return
	}
	if o, ok := op.(command.Eventful); ok {
		for _, event := range o.Events() {
			n.notify(event.Name, event.Key)
		}
	}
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
