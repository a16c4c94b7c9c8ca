package cluster

import (
	"github.com/rondokv/rondo/cluster/internal/waitlist"
	"github.com/rondokv/rondo/cluster/turn"
	"github.com/rondokv/rondo/engine/object"
)

// Waiter is a client of this node that waits until one of some keys has an element for it. The keys may be in any slots. Its methods are for one
// goroutine at a time.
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
//	   | the reply to the client        |
//	   | Ask end ---------------------->|   out of the queue; the next waiter is woken, or the RPUSH is confirmed
type Waiter struct {
	seats []waitlist.Seat
	woken chan struct{} // holds one wake
}

// Wait returns a waiter for elements of a type in some keys. All its keys are due at first.
func (n *Node) Wait(keys []object.KeyRef, what turn.For, slot func(key object.KeyRef) object.Slot) *Waiter {
	w := &Waiter{seats: make([]waitlist.Seat, len(keys)), woken: make(chan struct{}, 1)}
	since := n.clock.Read()
	for i, k := range keys {
		w.seats[i].Init(n.queues, n.queueOf(k, what, slot(k)), since, w.woken)
	}
	return w
}

// Woken receives when a key has become due.
func (w *Waiter) Woken() <-chan struct{} { return w.woken }

// Due returns the indexes of the keys that the waiter is to look at now. A later write of one of them makes it due again.
func (w *Waiter) Due() (keys []int) {
	for i := range w.seats {
		due := w.seats[i].TakeDue()
		if due {
			keys = append(keys, i)
		}
	}
	return keys
}

// Empty says that a key had no element for the waiter.
func (w *Waiter) Empty(key int) { w.seats[key].Empty() }

// Rest says that the waiter has looked at its due keys, or will not look now. Call it before each wait: other commands yield until then.
func (w *Waiter) Rest() {
	for i := range w.seats {
		w.seats[i].Rest()
	}
}

// Refresh keeps the waiter's places. Call it every second. A key becomes due if its primary has changed, if the waiter has no place, or if it is
// the first in the queue: a wake can get lost.
func (w *Waiter) Refresh() {
	for i := range w.seats {
		w.seats[i].Refresh()
	}
}

// End takes the waiter out of its queues. The next waiter is woken for each key that may have an element left.
func (w *Waiter) End() {
	for i := range w.seats {
		w.seats[i].End()
	}
}
