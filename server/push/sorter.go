package push

import (
	"bytes"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/command"
)

const (
	// contestWait is how long a contested event waits for the events of earlier writes. It is longer than spareWait.
	contestWait = object.ContestMillis * time.Millisecond
	// maxHeldBytes limits the events that wait. Above it, the slot of each new event is delivered early.
	maxHeldBytes = 32 << 20
)

// sorter delivers the keyspace events of each slot in the order of their writes, although they come from several nodes. A contested event
// waits, and the later events of its slot wait behind it. Its methods may be called concurrently.
// See docs/design/fanout.md#the-order-of-events.
type sorter struct {
	deliver func(m *pubsub.Message, local bool) // it must not block

	bytes atomic.Int64 // of all lines; written under mu, and lowered only after a delivery

	mu    sync.Mutex
	lines map[object.Slot]*line
}

// line has the waiting events of one slot. Invariant: it is not empty, and its timer is set for its first event.
type line struct {
	events []heldEvent // by stamp, and then by arrival
	timer  *time.Timer
}

type heldEvent struct {
	pubsub.Message
	local bool
	due   time.Time // zero: it waits only for the events before it
}

func (e *heldEvent) size() int64 { return int64(spareOverhead + len(e.Name) + len(e.Payload)) }

// contested reports whether the events of earlier writes may arrive after an event. A copy has no order with any other event.
func contested(event *pubsub.Message) bool {
	return event.Order.Contested || event.Copy != pubsub.Original && event.Order.At != 0
}

// mayHold reports whether add could keep an event waiting. Otherwise the caller may deliver the event itself.
func (s *sorter) mayHold(event *pubsub.Message) bool { return contested(event) || s.bytes.Load() > 0 }

// add delivers an event now or later. It keeps no part of the event.
func (s *sorter) add(event *pubsub.Message, local bool) {
	slot := command.Slot(keyOf(event))
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.lines[slot]
	if l == nil && !contested(event) {
		s.deliver(new(*event), local) // without the clone, every message would be on the heap
		return
	}
	if l == nil {
		l = &line{timer: time.AfterFunc(contestWait, func() { s.expire(slot) })}
		if s.lines == nil {
			s.lines = make(map[object.Slot]*line)
		}
		s.lines[slot] = l
	}
	e := heldEvent{Message: *event, local: local}
	e.Name = bytes.Clone(e.Name)
	e.Payload = bytes.Clone(e.Payload)
	if contested(event) {
		e.due = time.Now().Add(contestWait)
	}
	s.bytes.Add(e.size())
	l.insert(e)
	s.releaseLocked(slot, l)
}

// insert puts an event behind all events that are not later. An event without a stamp goes to the end.
func (l *line) insert(e heldEvent) {
	at := len(l.events)
	if at > 0 && e.Order.At == 0 {
		e.Order.At = l.events[at-1].Order.At
	}
	for at > 0 && l.events[at-1].Order.At > e.Order.At {
		at--
	}
	l.events = slices.Insert(l.events, at, e)
}

// replace lets an original take the place of its copy, if the copy still waits. An original may need no wait, and has more subscribers.
func (s *sorter) replace(original *pubsub.Message, local bool) {
	slot := command.Slot(keyOf(original))
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.lines[slot]
	if l == nil {
		return
	}
	i := slices.IndexFunc(l.events, func(e heldEvent) bool { return e.ID == original.ID })
	if i < 0 {
		return
	}
	e := &l.events[i]
	e.Copy = pubsub.Original
	e.From = original.From
	e.local = local
	if !contested(original) {
		e.due = time.Time{}
	}
	s.releaseLocked(slot, l)
}

func (s *sorter) expire(slot object.Slot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.lines[slot]; l != nil {
		s.releaseLocked(slot, l)
	}
}

// releaseLocked delivers the first events of a line, as far as they are due.
func (s *sorter) releaseLocked(slot object.Slot, l *line) {
	now := time.Now()
	full := s.bytes.Load() > maxHeldBytes
	for len(l.events) > 0 {
		e := &l.events[0]
		if !full && now.Before(e.due) {
			l.timer.Reset(e.due.Sub(now))
			return
		}
		s.deliver(&e.Message, e.local)
		s.bytes.Add(-e.size())
		*e = heldEvent{}
		l.events = l.events[1:]
	}
	l.timer.Stop()
	delete(s.lines, slot)
}

// keyOf returns the name of an event's key.
func keyOf(event *pubsub.Message) []byte {
	if !bytes.HasPrefix(event.Name, []byte("__keyspace@")) {
		return event.Payload
	}
	_, key, _ := bytes.Cut(event.Name, []byte(":"))
	return key
}
