package cluster

import (
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/turn"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// Waiter is a client of this node that waits until one of some keys has an element for it. The keys may be in any slots. Its methods are for one
// goroutine.
//
// For each key it has a seat in the queue of that key's primary, which wakes the longest waiter when the key is written. That is only a hint: the
// waiter runs its pop again, and wakes the next waiter when it leaves. No element is ever handed to a waiter, whose client may be gone.
//
//	client's node                     primary
//	   | Ask wait, since 12:00 -------->|   into the queue, by since
//	   | Forward BLPOP ---------------->|   nothing there
//	   |<------------- ForwardReply nil |
//	   | Ask wait, each second -------->|   the place is kept
//	   |                                |   RPUSH
//	   |<---------------- Answer wait --|   its turn
//	   | Ask wait --------------------->|
//	   | Forward BLPOP ---------------->|
//	   | Ask end ---------------------->|   out of the queue; the next waiter is woken
type Waiter struct {
	seats []seat
	woken chan struct{} // holds one wake
}

// seat is a waiter's place in the queue of one key.
type seat struct {
	node  *Node
	slot  object.Slot
	queue []string // one name
	since object.HLC
	woken chan<- struct{}

	due     atomic.Bool // the key is to be looked at
	looking bool        // the key was due, and has not been found empty since

	primary  object.NodeID // in whose queue the seat is; 0: in none
	here     *turn.Place   // if that is this node
	ask      uint64        // the ID of the questions to it, if it is another node
	unplaced atomic.Bool   // that node did not take the last question
}

// waitBudget is how long a node keeps the place of another node's waiter, which may have died.
const waitBudget = 10 * time.Second

// Wait returns a waiter for elements of a type in some keys. All its keys are due at first.
func (n *Node) Wait(keys []object.KeyRef, what turn.For, slot func(key object.KeyRef) object.Slot) *Waiter {
	w := &Waiter{seats: make([]seat, len(keys)), woken: make(chan struct{}, 1)}
	since := n.clock.Read()
	for i, k := range keys {
		s := &w.seats[i]
		s.node, s.slot, s.since, s.woken = n, slot(k), since, w.woken
		s.queue = []string{what.Queue(object.AppendRowKey(nil, n.secret, s.slot, k, nil))}
		s.due.Store(true)
	}
	return w
}

// Woken receives when a key has become due.
func (w *Waiter) Woken() <-chan struct{} { return w.woken }

// Due returns the indexes of the keys that the waiter is to look at now. A later write of one of them makes it due again.
func (w *Waiter) Due() (keys []int) {
	for i := range w.seats {
		if s := &w.seats[i]; s.due.Swap(false) {
			s.join()
			s.looking = true
			keys = append(keys, i)
		}
	}
	return keys
}

// Empty says that a key had no element for the waiter.
func (w *Waiter) Empty(key int) { w.seats[key].looking = false }

// Refresh keeps the waiter's places. Call it every second. A key becomes due if its primary has changed, if the waiter has no place, or if it is
// the first in the queue: a wake can get lost.
func (w *Waiter) Refresh() {
	for i := range w.seats {
		s := &w.seats[i]
		switch primary := s.node.primary(s.slot); {
		case primary == 0, primary != s.primary, s.unplaced.Load():
			s.wake()
		case s.here != nil:
			s.node.queues.change(func(t *turn.Queues) { t.Refresh(s.here) })
		case !s.due.Load():
			s.askForPlace()
		}
	}
}

// End takes the waiter out of its queues. The next waiter is woken for each key that may have an element left.
func (w *Waiter) End() {
	for i := range w.seats {
		s := &w.seats[i]
		s.leave(s.looking)
	}
}

func (s *seat) wake() bool {
	s.due.Store(true)
	poke(s.woken)
	return true
}

// join makes sure that the seat is in the queue of the node that is the primary now.
func (s *seat) join() {
	if primary := s.node.primary(s.slot); primary != s.primary {
		s.leave(true)
		s.primary = primary
	}
	switch {
	case s.primary == 0:
	case s.primary != s.node.id:
		s.askForPlace()
	case s.here == nil:
		s.here = &turn.Place{Since: s.since, Queues: s.queue, Wake: s.wake}
		s.node.queues.change(func(t *turn.Queues) { t.Add(s.here) })
	}
}

// askForPlace asks the primary for a place, or to keep the one that the seat has. An older primary refuses the second.
func (s *seat) askForPlace() {
	n := s.node
	s.unplaced.Store(false)
	s.ask = n.asks.Expect(s.ask, func(m *wire.Answer) {
		if m.Status == wire.StatusOK {
			s.wake()
		} else {
			s.unplaced.Store(true)
		}
	})
	if !n.asks.Send(s.primary, s.ask, ask.Wait, appendWait(nil, s.since, s.queue), waitBudget) {
		s.unplaced.Store(true)
	}
}

// leave gives up the seat's place. A wake that the waiter has not used goes to the next waiter in any case.
func (s *seat) leave(wakeNext bool) {
	n := s.node
	switch {
	case s.here != nil:
		n.queues.change(func(t *turn.Queues) { t.Leave(s.here, wakeNext || s.due.Load()) })
	case s.primary != 0:
		n.asks.Forget(s.ask)
		var next []string
		if wakeNext || s.due.Load() {
			next = s.queue
		}
		n.asks.Send(s.primary, s.ask, ask.WaitEnd, appendWait(nil, s.since, next), 0)
	}
	s.primary, s.here, s.ask = 0, nil, 0
}
