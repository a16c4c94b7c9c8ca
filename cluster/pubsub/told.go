package pubsub

import (
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// toldPoll is how often a client that waits for a node asks that node again, in case a notice was lost.
const toldPoll = 100 * time.Millisecond

// Tell tells the other nodes the new numbers of this node's subscribers. Calls must be in the order of the changes.
func (x *Exchange) Tell(changes []Interest) *Told {
	x.meetMembers()
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.changeLocked(changes)
}

// change is a change of this node's list.
type change struct {
	before, after Interest
	slot          object.Slot
}

// opens reports whether other nodes must send messages that they did not send before.
func (c *change) opens() bool {
	first := c.before.Clients == 0 && c.after.Clients > 0
	firstWhole := c.before.Whole == 0 && c.after.Whole > 0
	return c.after.Topic <= Shard && (first || firstWhole)
}

// visibleChanges returns the changes that a node with a scope is sent.
func visibleChanges(changes []change, s scope) (list []Interest) {
	for _, c := range changes {
		before, after := s.visible(c.before, c.slot), s.visible(c.after, c.slot)
		if before.Clients != after.Clients || before.Whole != after.Whole {
			list = append(list, after)
		}
	}
	return list
}

func (x *Exchange) changeLocked(interests []Interest) *Told {
	t := &Told{x: x, left: make(map[*peer]uint64), done: make(chan struct{})}
	changes := make([]change, len(interests))
	for n, i := range interests {
		changes[n] = change{before: x.own[i.Topic][i.Name], after: i, slot: x.slotOf(i.Topic, []byte(i.Name))}
		if changes[n].opens() {
			t.opened = append(t.opened, Name{i.Topic, i.Name})
		}
		x.setOwnLocked(i)
	}
	for _, p := range x.peers {
		list := visibleChanges(changes, p.scope)
		if len(list) == 0 {
			continue
		}
		x.tellLocked(p, list)
		if p.route.works() {
			t.left[p] = p.interest
		} else {
			p.late.add(t.opened, p.interest)
		}
	}
	if len(t.left) == 0 {
		close(t.done)
	} else {
		x.waiters[t] = struct{}{}
	}
	return t
}

func (x *Exchange) setOwnLocked(i Interest) {
	if i.Clients > 0 {
		x.own[i.Topic][i.Name] = i
		return
	}
	delete(x.own[i.Topic], i.Name)
	for _, p := range x.peers {
		delete(p.late.since, Name{i.Topic, i.Name})
	}
}

// Told is a change that was told to other nodes.
type Told struct {
	x      *Exchange
	opened []Name           // see change.opens
	left   map[*peer]uint64 // who has not confirmed yet, and the number of the notice; under the exchange's lock
	done   chan struct{}
}

// Pending reports whether Wait would block. t may be nil.
func (t *Told) Pending() bool {
	if t == nil {
		return false
	}
	select {
	case <-t.done:
		return false
	default:
		return true
	}
}

// Wait returns when all reachable nodes know of the change, and the messages that they sent before have arrived. It returns after
// Options.Wait at the latest. t may be nil.
func (t *Told) Wait() {
	if !t.Pending() {
		return
	}
	deadline := time.Now().Add(t.x.o.Wait)
	poll := time.NewTimer(min(toldPoll, t.x.o.Wait))
	defer poll.Stop()
	for {
		select {
		case <-t.done:
			return
		case <-poll.C:
		}
		rest := time.Until(deadline)
		t.x.mu.Lock()
		for p := range t.left {
			if rest > 0 {
				p.stream.probe()
			} else {
				t.x.giveUpLocked(p)
			}
		}
		t.x.mu.Unlock()
		poll.Reset(min(toldPoll, rest))
	}
}

// giveUpLocked ends all waits for a peer that has not confirmed. The clients' new subscriptions are late from now on.
func (x *Exchange) giveUpLocked(p *peer) {
	for t := range x.waiters {
		number, waits := t.left[p]
		if !waits {
			continue
		}
		for _, name := range t.opened {
			if _, exists := x.own[name.Topic][name.Name]; exists {
				p.late.add([]Name{name}, number)
			}
		}
	}
	x.heardLocked(p, everything)
}

// heardLocked ends the waiting for a peer: it has got all notices up to this number.
func (x *Exchange) heardLocked(p *peer, number uint64) {
	for t := range x.waiters {
		if want, ok := t.left[p]; !ok || want > number {
			continue
		}
		delete(t.left, p)
		if len(t.left) == 0 {
			delete(x.waiters, t)
			close(t.done)
		}
	}
}
