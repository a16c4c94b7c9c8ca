package waitlist

import (
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/operation/turn"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Key names a queue.
type Key struct {
	Slot  object.Slot
	Queue string // see turn.For.Queue
	Local bool   // see turn.For.Local
}

// keeper returns the node that has a key's queue. At the local levels that is a node of this datacenter, unless clients of another datacenter
// take from the key too. Two queues would wake two clients for one element, and both could get it.
func (q *Queues) keeper(k Key) object.NodeID {
	if !k.Local {
		return q.view.Primary(k.Slot)
	}
	if hash, takes := hashOf(k.Queue); takes && q.awaited.elsewhere(hash) {
		return q.view.Primary(k.Slot)
	}
	return q.view.LocalPrimary(k.Slot)
}

// Seat is a waiter's place in the queue of one key. Its exported methods are for one goroutine.
type Seat struct {
	queues *Queues
	key    Key
	queue  []string // one name
	hash   uint64   // the key hash, if takes is set
	takes  bool     // the waiter is no plain reader
	since  object.HLC
	woken  chan<- struct{}

	due     atomic.Bool // the key is to be looked at
	looking bool        // the key was due, and has not been found empty since
	inTurn  bool        // the key was due because of a wake, and Rest was not called since

	primary  object.NodeID // in whose queue the seat is; 0: in none
	here     *turn.Place   // if that is this node
	ask      uint64        // the ID of the questions to it, if it is another node
	unplaced atomic.Bool   // that node did not take the last question
}

// waitBudget is how long a node keeps the place of another node's waiter, which may have died.
const waitBudget = 10 * time.Second

// Init prepares a seat in a queue of a slot's primary. The seat is due at first. since is when the client began to wait.
func (s *Seat) Init(q *Queues, key Key, since object.HLC, woken chan<- struct{}) {
	s.queues, s.key, s.queue, s.since, s.woken = q, key, []string{key.Queue}, since, woken
	s.due.Store(true)
	if s.hash, s.takes = hashOf(key.Queue); s.takes {
		q.awaited.count(s.hash, 1)
		q.announce(s.hash, key.Slot)
	}
}

// TakeDue reports whether the client is to look at the key now. If so, a later write of the key makes the seat due again.
func (s *Seat) TakeDue() bool {
	if !s.due.Load() {
		return false
	}
	s.inTurn = s.takes && s.primary != 0
	if s.here != nil {
		s.queues.change(func(*turn.Queues) { // both at once, or a wake in between would leave the turn open for a look that never comes
			s.due.Store(false)
			s.queues.open.looks(s.here)
		})
	} else {
		s.due.Store(false)
	}
	behind := s.join()
	s.looking = s.looking || !behind
	return !behind
}

// Rest ends the waiter's turn, if it has one, so that the commands that have yielded to it continue.
func (s *Seat) Rest() {
	switch {
	case !s.inTurn:
	case s.here != nil:
		s.queues.change(func(*turn.Queues) { s.queues.open.rests(s.here) })
	case s.primary != 0:
		s.queues.sendRest(s.primary, s.ask)
	}
	s.inTurn = false
}

// Empty records that the key had no element for the client.
func (s *Seat) Empty() { s.looking = false }

// Refresh keeps the seat's place, or makes the seat due if it has lost the place.
func (s *Seat) Refresh() {
	if s.takes {
		s.queues.announce(s.hash, s.key.Slot)
	}
	switch primary := s.queues.keeper(s.key); {
	case primary == 0, primary != s.primary, s.unplaced.Load():
		s.wake()
	case s.here != nil:
		s.queues.change(func(t *turn.Queues) { t.Refresh(s.here) })
	case !s.due.Load():
		s.askForPlace()
	}
}

// End leaves the queue, and wakes the next waiter if the key may have an element left.
func (s *Seat) End() {
	s.leave(s.looking)
	if s.takes {
		s.queues.awaited.count(s.hash, -1)
		s.takes = false
	}
}

func (s *Seat) wake() bool {
	s.due.Store(true)
	select {
	case s.woken <- struct{}{}:
	default:
	}
	return true
}

// join makes sure that the seat is in the queue of the node that is the primary now. It reports whether the seat has just joined a queue of
// this node behind another waiter. That waiter looks first, and wakes the next waiter when it leaves.
func (s *Seat) join() (behind bool) {
	if primary := s.queues.keeper(s.key); primary != s.primary {
		s.leave(true)
		s.primary = primary
	}
	switch {
	case s.primary == 0:
	case s.primary != s.queues.view.ID:
		s.askForPlace()
	case s.here == nil:
		p := &turn.Place{Since: s.since, Queues: s.queue}
		p.Wake = func() bool {
			s.queues.open.woken(p)
			return s.wake()
		}
		s.here = p
		s.queues.change(func(t *turn.Queues) {
			t.Add(p)
			behind = s.takes && t.First(s.queue[0]) != p
		})
	}
	return behind
}

// askForPlace asks the primary for a place, or to keep the one that the seat has.
func (s *Seat) askForPlace() {
	s.unplaced.Store(false)
	s.ask = s.queues.asks.Expect(s.ask, func(m *wire.Answer) {
		if m.Status == wire.StatusOK || m.Status == ask.StatusDown { // the waiter then joins the queue of the next primary
			s.wake()
		} else {
			s.unplaced.Store(true)
		}
	})
	if !s.queues.asks.Send(s.primary, s.ask, ask.Wait, appendWait(nil, s.since, s.queue), waitBudget) {
		s.unplaced.Store(true)
	}
}

// leave gives up the seat's place. A wake that the waiter has not used goes to the next waiter in any case.
func (s *Seat) leave(wakeNext bool) {
	switch {
	case s.here != nil:
		s.queues.change(func(t *turn.Queues) {
			s.queues.open.left(s.here)
			t.Leave(s.here, wakeNext || s.due.Load())
		})
	case s.primary != 0:
		s.queues.asks.Forget(s.ask)
		var next []string
		if wakeNext || s.due.Load() {
			next = s.queue
		}
		s.queues.asks.Send(s.primary, s.ask, ask.WaitEnd, appendWait(nil, s.since, next), 0)
	}
	s.primary, s.here, s.ask = 0, nil, 0
}
