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
	// contestWait is how long a contested message waits for the messages of earlier writes. It is longer than spareWait.
	contestWait = object.ContestMillis * time.Millisecond
	// maxHeldBytes limits the messages that wait. Above it, each new message has the queue and its own line delivered early.
	maxHeldBytes = 32 << 20
)

// sorter delivers keyspace events and messages in the order of their writes, although they come from several nodes. Its methods may be
// called concurrently. See docs/design/fanout.md#the-order-of-events-and-messages.
//
//	add ──> queue ──> the line of its key or channel ──> deliver
//
// A message waits in the queue for a round, and in its line while it is contested. Later messages wait behind it. Usually both are empty.
type sorter struct {
	deliver    func(m *pubsub.Message, local bool) // it must not block
	beginRound func(done func())                   // pubsub.Exchange.BeginRound

	bytes atomic.Int64 // of all held messages; written under mu, and lowered only after a delivery

	mu           sync.Mutex
	queue        heldList // Invariant: its first message waits for a round
	begun, ended uint64   // count the rounds
	lines        map[object.Slot]*line
}

// line has the waiting messages of one slot. Invariant: it is not empty, and its timer is set for its first message.
type line struct {
	messages heldList
	timer    *time.Timer
}

// heldList is sorted by stamp, and then by arrival.
type heldList []heldMessage

type heldMessage struct {
	pubsub.Message
	local bool
	round uint64    // it leaves the queue once so many rounds have ended
	due   time.Time // zero: in its line, it waits only for the messages before it
}

func (e *heldMessage) size() int64 { return int64(spareOverhead + len(e.Name) + len(e.Payload)) }

// contested reports whether the messages of earlier writes may arrive after a message. A copy has no order with any other message.
func contested(event *pubsub.Message) bool {
	return event.Order.Contested || event.Copy != pubsub.Original && event.Order.At != 0
}

// holdsPlace reports whether a copy waits in the queue for its original. Its client's later messages then stay behind it.
func holdsPlace(m *pubsub.Message) bool { return m.Copy == pubsub.Spare && !m.Event && m.Order.At != 0 }

// needsRound reports whether a message waits until the messages of all earlier writes have arrived.
func needsRound(m *pubsub.Message) bool { return m.Order.Spanning || holdsPlace(m) }

// mayHold reports whether add could keep a message waiting. Otherwise the caller may deliver the message itself.
func (s *sorter) mayHold(m *pubsub.Message) bool {
	return contested(m) || needsRound(m) || s.bytes.Load() > 0
}

// add delivers a message now or later. It keeps no part of the message.
func (s *sorter) add(m *pubsub.Message, local bool) {
	e := heldMessage{Message: *m, local: local}
	e.Name = bytes.Clone(e.Name)
	e.Payload = bytes.Clone(e.Payload)
	if contested(m) {
		e.due = time.Now().Add(contestWait)
	}
	s.mu.Lock()
	if needsRound(m) {
		e.round = s.begun + 1 // a running round may have begun before its write
	}
	s.bytes.Add(e.size())
	s.queue.insert(e)
	s.advanceAndUnlock()
}

func (s *sorter) endRound() {
	s.mu.Lock()
	s.ended++
	s.advanceAndUnlock()
}

// advanceAndUnlock passes the first messages of the queue on to their lines, and begins the round that the next message waits for.
func (s *sorter) advanceAndUnlock() {
	full := s.bytes.Load() > maxHeldBytes
	for len(s.queue) > 0 && (full || s.queue[0].round <= s.ended) {
		s.passLocked(&s.queue[0])
		s.queue.dropFirst()
	}
	begins := len(s.queue) > 0 && s.begun == s.ended
	if begins {
		s.begun++
	}
	s.mu.Unlock()
	if begins {
		s.beginRound(s.endRound) // which it may call at once
	}
}

// passLocked delivers a message that leaves the queue, or puts it into its line.
func (s *sorter) passLocked(e *heldMessage) {
	slot := slotOf(&e.Message)
	l := s.lines[slot]
	if l == nil && e.due.IsZero() {
		s.deliverLocked(e)
		return
	}
	if l == nil {
		l = &line{timer: time.AfterFunc(contestWait, func() { s.expire(slot) })}
		if s.lines == nil {
			s.lines = make(map[object.Slot]*line)
		}
		s.lines[slot] = l
	}
	l.messages.insert(*e)
	s.releaseLocked(slot, l)
}

func (s *sorter) deliverLocked(e *heldMessage) {
	s.deliver(&e.Message, e.local)
	s.bytes.Add(-e.size())
}

// insert puts a message behind all messages that are not later. A message without a stamp goes to the end.
func (l *heldList) insert(e heldMessage) {
	list, at := *l, len(*l)
	if at > 0 && e.Order.At == 0 {
		e.Order.At = list[at-1].Order.At
	}
	for at > 0 && list[at-1].Order.At > e.Order.At {
		at--
	}
	*l = slices.Insert(list, at, e)
}

func (l *heldList) dropFirst() {
	(*l)[0] = heldMessage{}
	*l = (*l)[1:]
}

// replace lets an original take the place of its copy, and reports whether the list has that copy.
func (l heldList) replace(original *pubsub.Message, local bool) bool {
	i := slices.IndexFunc(l, func(e heldMessage) bool { return e.ID == original.ID })
	if i < 0 {
		return false
	}
	e := &l[i]
	e.Copy = pubsub.Original
	e.From = original.From
	e.local = local
	if !needsRound(original) {
		e.round = 0
	}
	if !contested(original) && (e.round != 0 || !needsRound(original)) { // without its round, only the wait keeps its order
		e.due = time.Time{}
	}
	return true
}

// replace lets an original take the place of its copy, if the copy still waits. An original may need no wait, and has more subscribers.
func (s *sorter) replace(original *pubsub.Message, local bool) {
	s.mu.Lock()
	slot := slotOf(original)
	if l := s.lines[slot]; l != nil && l.messages.replace(original, local) {
		s.releaseLocked(slot, l)
	} else {
		s.queue.replace(original, local)
	}
	s.advanceAndUnlock()
}

func (s *sorter) expire(slot object.Slot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.lines[slot]; l != nil {
		s.releaseLocked(slot, l)
	}
}

// releaseLocked delivers the first messages of a line, as far as they are due.
func (s *sorter) releaseLocked(slot object.Slot, l *line) {
	now := time.Now()
	full := s.bytes.Load() > maxHeldBytes
	for len(l.messages) > 0 {
		e := &l.messages[0]
		if !full && now.Before(e.due) {
			l.timer.Reset(e.due.Sub(now))
			return
		}
		s.deliverLocked(e)
		l.messages.dropFirst()
	}
	l.timer.Stop()
	delete(s.lines, slot)
}

// slotOf returns the slot of an event's key, or of another message's channel.
func slotOf(m *pubsub.Message) object.Slot {
	if m.Event {
		return command.Slot(keyOf(m))
	}
	return command.Slot(m.Name)
}

// keyOf returns the name of an event's key.
func keyOf(event *pubsub.Message) []byte {
	if !bytes.HasPrefix(event.Name, []byte("__keyspace@")) {
		return event.Payload
	}
	_, key, _ := bytes.Cut(event.Name, []byte(":"))
	return key
}
