package cluster

import (
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/operation/turn"
	"github.com/rondokv/rondo/cluster/operation/waitlist"
	"github.com/rondokv/rondo/datatype/object"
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

// blockedClients is the part of a node that lets blocked clients go before later commands.
//
// A standalone node does that by itself, for each Call with Earlier. In a cluster the caller uses Awaited, AwaitedUnnamed and Yield
// before a pop. On any node the caller uses AwaitServed before it confirms a push.
type blockedClients struct {
	queues    *waitlist.Queues
	keySecret object.Secret
}

// AnyAwaited is false if Awaited is false for all keys. It takes no lock.
func (b *blockedClients) AnyAwaited() bool { return b.queues.AnyAwaited() }

// Awaited reports whether a client of any node may be waiting to take from a key of this name.
func (b *blockedClients) Awaited(name []byte) bool {
	return b.queues.AnyAwaited() && b.queues.Awaited(b.keySecret.KeyHash(name))
}

// AwaitedUnnamed reports whether a slot may have awaited keys that Awaited does not know. It is false at a replica of the slot.
func (b *blockedClients) AwaitedUnnamed(slot object.Slot) bool { return b.queues.AwaitedUnnamed(slot) }

// Yield returns when the clients that wait for some keys have taken their elements. It gives up on a slow client after 250 ms.
// REQUIRES: the caller is not one of these clients, and has finished its calls.
func (b *blockedClients) Yield(keys []object.KeyRef, what turn.For, slot func(key object.KeyRef) object.Slot) {
	queues := make([]waitlist.Key, len(keys))
	for i, k := range keys {
		queues[i] = b.queueOf(k, what, slot(k))
	}
	b.queues.Yield(queues)
}

// AnyTurn reports whether a waiter for any key of this node was woken, and has not finished its try. It takes no lock.
func (b *blockedClients) AnyTurn() bool { return b.queues.AnyTurn() }

// Push is a finished write that may have added elements to a key.
type Push struct {
	Key      object.KeyRef
	Slot     object.Slot
	Local    bool // it ran at LOCAL_ONE or LOCAL_QUORUM
	TwoPhase bool // it ran as a transaction over several slots
}

// AwaitServed returns when the clients that some pushes have woken have their replies. It gives up on a slow client after 250 ms.
// REQUIRES: the caller is not one of these clients.
func (b *blockedClients) AwaitServed(pushes []Push) {
	keys := make([]waitlist.Pushed, len(pushes))
	for i, p := range pushes {
		row := object.AppendRowKey(nil, b.keySecret, p.Slot, p.Key, nil)
		keys[i] = waitlist.Pushed{Key: waitlist.Key{Slot: p.Slot, Queue: string(row), Local: p.Local}, Wake: p.TwoPhase}
	}
	b.queues.AwaitServed(keys)
}

func (b *blockedClients) queueOf(key object.KeyRef, what turn.For, slot object.Slot) waitlist.Key {
	return waitlist.Key{Slot: slot, Queue: what.Queue(object.AppendRowKey(nil, b.keySecret, slot, key, nil)), Local: what.Local}
}

// turnBefore returns a channel that is closed when a blocked client has had its turn at a key of an operation; nil if no client has one.
// REQUIRES: the partitions of the keys are locked, so that no push comes between this check and the operation.
func (b *blockedClients) turnBefore(op request.Op) <-chan struct{} {
	lists := [2][]object.KeyRef{op.Reads().Keys}
	if guess := op.Needs().Guess; guess != nil {
		lists[1] = guess.Likely() // the declared keys of a script
	}
	for _, keys := range lists {
		for i := range keys {
			if done := b.queues.TurnAt(b.keySecret.KeyHash(keys[i].Name)); done != nil {
				return done
			}
		}
	}
	return nil
}

// turnWait is how a call on a standalone node waits for the turns of blocked clients.
type turnWait struct {
	earlier *[]*Call  // see Call.Earlier; nil: the call does not yield, or no longer
	until   time.Time // zero before the first wait
}

// due reports whether turnBefore must be asked.
func (y *turnWait) due(q *waitlist.Queues) bool { return y.earlier != nil && q.AnyTurn() }

// await waits for the end of a turn. REQUIRES: no partition is locked.
func (y *turnWait) await(done <-chan struct{}, waiters commitWaiters) {
	commitCalls(*y.earlier, waiters) // the blocked client waits until the writes that it has seen are durable
	if y.until.IsZero() {
		y.until = time.Now().Add(waitlist.Patience)
	}
	timer := time.NewTimer(time.Until(y.until))
	defer timer.Stop()
	select {
	case <-done:
	case <-timer.C:
		y.earlier = nil
	}
}

// yieldLocked unlocks the partition for as long as blocked clients have their turns at the keys of a call. It reports whether it has waited.
func (p *partition) yieldLocked(c *Call) (waited bool) {
	n := p.node
	for y := (turnWait{earlier: c.Earlier}); p.alone && y.due(n.queues); waited = true {
		done := n.turnBefore(c.Op)
		if done == nil {
			break
		}
		p.mu.Unlock()
		y.await(done, n.commitWaiters)
		p.mu.Lock()
	}
	return waited
}
