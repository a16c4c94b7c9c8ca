package server

import (
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/server/command"
)

// KeyEvents tells subscribers what becomes of keys, as notify-keyspace-events asks for. The server of a node and the operations that other
// nodes forward to it share one. The zero KeyEvents tells nothing.
type KeyEvents struct {
	classes atomic.Uint32 // command.EventClass; 0: nothing is told
	byKey   atomic.Bool   // K
	byEvent atomic.Bool   // E
	hub     atomic.Pointer[hub]
}

// eventLetters are the classes by the letters of notify-keyspace-events.
const eventLetters = "g$lshztxnme"

// allEvents are the classes that A stands for.
const allEvents = 1<<8 - 1 | uint32(command.EventEvicted)

// set changes what is told, given as the setting has it. Unknown letters stand for events that never happen.
func (e *KeyEvents) set(text string) {
	classes := uint32(0)
	for _, c := range text {
		if c == 'A' {
			classes |= allEvents
		} else if i := strings.IndexRune(eventLetters, c); i >= 0 {
			classes |= 1 << i
		}
	}
	e.byKey.Store(strings.Contains(text, "K"))
	e.byEvent.Store(strings.Contains(text, "E"))
	if !strings.ContainsAny(text, "KE") {
		classes = 0
	}
	e.classes.Store(classes)
}

// wanted returns the classes that are told.
func (e *KeyEvents) wanted() command.EventClass {
	if e == nil {
		return 0
	}
	return command.EventClass(e.classes.Load())
}

// tellOf tells the events of an operation. It may be called under a partition's mutex: it never waits.
func (e *KeyEvents) tellOf(op command.Op) {
	if e.wanted() == 0 {
		return
	}
	if o, ok := op.(command.Eventful); ok {
		for _, event := range o.Events() {
			e.tell(event.Name, event.Key)
		}
	}
}

func (e *KeyEvents) tell(name string, key object.KeyRef) {
	h := e.hub.Load()
	if h == nil || !h.wanted() {
		return
	}
	db := strconv.Itoa(int(key.DB))
	if e.byKey.Load() {
		h.publish(&pubsub.Message{Topic: pubsub.Channel, Event: true, Name: append([]byte("__keyspace@"+db+"__:"), key.Name...), Payload: []byte(name)})
	}
	if e.byEvent.Load() {
		h.publish(&pubsub.Message{Topic: pubsub.Channel, Event: true, Name: []byte("__keyevent@" + db + "__:" + name), Payload: key.Name})
	}
}

// FieldsExpired implements cluster.ExpiryWatch.
func (e *KeyEvents) FieldsExpired(key object.KeyRef, last bool) {
	if e.wanted()&command.EventHash != 0 {
		e.tell("hexpired", key)
	}
	if last && e.wanted()&command.EventGeneric != 0 {
		e.tell("del", key)
	}
}

// KeyExpired implements cluster.ExpiryWatch.
func (e *KeyEvents) KeyExpired(key object.KeyRef) {
	if e.wanted()&command.EventExpired != 0 {
		e.tell("expired", key)
	}
}

// evicted tells that a key was let go because of maxmemory.
func (e *KeyEvents) evicted(key object.KeyRef) {
	if e.wanted()&command.EventEvicted != 0 {
		e.tell("evicted", key)
	}
}

// attachEvents connects the events of keys with the server.
func (s *Server) attachEvents() {
	s.events.hub.Store(s.hub)
	s.node.Expirer().Notify(s.events)
	s.node.Evictor().Notify(s.events.evicted)
}

// Stored implements dynamo.Storer.
func (t *step) Stored() {
	if !t.batched.Unchanged {
		t.events.tellOf(t.op)
	}
}

// Stored implements dynamo.Storer.
func (o *forwardedOp) Stored() {
	if !o.batched.Unchanged {
		o.events.tellOf(o.op)
	}
}

// tellMisses tells of the keys that a read of this node did not find.
func (s *session) tellMisses(t *step) {
	if t.kind() == indexRead && t.call.Err == nil {
		eachOp(t.op, t.parts, s.srv.events.tellOf)
	}
}
