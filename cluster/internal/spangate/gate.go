package spangate

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
)

// Gate is the queue of one node. Calls of Enter, Expire and Finish must not overlap.
type Gate[T any] struct {
	options Options[T]

	turns  uint64       // how many have ended
	queue  []*Ticket[T] // in the order of arrival; at most one ticket for each client
	busy   keySet       // the keys of the turns under way
	wanted keySet       // the keys of the queue
}

// turn is what a leading ticket runs.
type turn[T any] struct {
	op        dynamo.Op
	followers []*Ticket[T] // the other tickets in its batch, with one transaction each
}

// maxTimeouts is after how many timeouts a ticket bypasses the gate in any case. The turns that end may be those of other keys.
const maxTimeouts = 8

// New returns an idle gate.
func New[T any](o Options[T]) *Gate[T] { return &Gate[T]{options: o} }

// Idle reports whether no ticket waits or has a turn. The gate holds no set of keys then.
func (g *Gate[T]) Idle() bool { return g.busy == nil }

// Enter gives a ticket its turn, or queues it. REQUIRES: Next has returned true.
func (g *Gate[T]) Enter(t *Ticket[T]) (waits bool) {
	if g.Idle() {
		g.busy, g.wanted = keySet{}, keySet{}
	}
	if !g.blocks(t) {
		g.grant(t, turn[T]{op: t.op})
		return false
	}
	t.state, t.timeouts, t.turnsSeen = waiting, 0, g.turns
	g.queue = append(g.queue, t)
	g.wanted.add(t.keys)
	return true
}

// Expire says that a ticket has waited for another timeout. It reports whether it has woken the ticket to bypass the gate.
func (g *Gate[T]) Expire(t *Ticket[T]) (bypasses bool) {
	t.timeouts++
	moving := t.turnsSeen != g.turns && t.timeouts < maxTimeouts
	t.turnsSeen = g.turns
	if moving || t.state != waiting {
		return false
	}
	t.state = bypassing
	g.dequeue()
	t.Wake()
	g.schedule()
	return true
}

// Finish ends the Work of a ticket. The first answered members have their results: see Answered. Members that a batch has left out wait
// again. After a batch has failed, each member runs by itself.
func (g *Gate[T]) Finish(t *Ticket[T], answered int) {
	if t.state == bypassing {
		t.advance(answered)
		return
	}
	followers := t.turn.followers
	g.turns++
	g.busy.remove(t.keys)
	if answered == 0 && len(followers) > 0 {
		t.state = bypassing
	} else {
		t.advance(min(answered, t.size))
	}
	var leftOut []*Ticket[T]
	for i, f := range followers {
		g.busy.remove(f.keys)
		switch {
		case answered == 0:
			f.state = bypassing
			f.Wake()
		case t.size+i < answered:
			f.advance(1)
			f.Wake()
		default:
			f.state, leftOut = waiting, append(leftOut, f)
		}
	}
	g.queue = slices.Insert(g.queue, 0, leftOut...)
	g.schedule()
}

// schedule gives a turn to each queued ticket whose keys are neither busy nor wanted by an earlier ticket.
func (g *Gate[T]) schedule() {
	clear(g.wanted)
	for i := 0; i < len(g.queue); {
		t := g.queue[i]
		if g.blocks(t) {
			g.wanted.add(t.keys)
			i++
			continue
		}
		g.grant(t, g.turnOf(t, g.queue[i+1:]))
		g.dequeue()
		t.Wake()
	}
	if len(g.queue)+len(g.busy) == 0 {
		g.busy, g.wanted = nil, nil // a large transaction leaves no large maps
	}
}

// turnOf returns the turn of a ticket, with the later tickets that share a key with its batch and can join it.
func (g *Gate[T]) turnOf(first *Ticket[T], later []*Ticket[T]) turn[T] {
	if !first.batchable || len(later) == 0 {
		return turn[T]{op: first.op}
	}
	var followers []*Ticket[T]
	ops, keys := []dynamo.Op{first.op}, keySet{}
	keys.add(first.keys)
	for _, t := range later {
		if len(ops) < maxBatch && t.joins(&first.request) && keys.hasAny(t.keys) && !g.blocks(t) {
			followers, ops = append(followers, t), append(ops, t.op)
			keys.add(t.keys)
		}
	}
	op, n := g.options.batchOf(ops)
	return turn[T]{op: op, followers: followers[:n-1]}
}

func (g *Gate[T]) grant(t *Ticket[T], granted turn[T]) {
	t.state, t.turn = leading, granted
	g.busy.add(t.keys)
	for _, f := range granted.followers {
		f.state = batched
		g.busy.add(f.keys)
	}
}

// dequeue removes the tickets that wait no longer. It must come before Wake, which gives a ticket back to its client.
func (g *Gate[T]) dequeue() {
	g.queue = slices.DeleteFunc(g.queue, func(t *Ticket[T]) bool { return t.state != waiting })
}

func (g *Gate[T]) blocks(t *Ticket[T]) bool { return g.busy.hasAny(t.keys) || g.wanted.hasAny(t.keys) }

// keyID is a hash of a key and its database. A collision only makes a transaction wait.
type keyID uint64

type keySet map[keyID]bool

func (s keySet) hasAny(keys []keyID) bool {
	return len(s) > 0 && slices.ContainsFunc(keys, func(k keyID) bool { return s[k] })
}

func (s keySet) add(keys []keyID) {
	for _, k := range keys {
		s[k] = true
	}
}

func (s keySet) remove(keys []keyID) {
	for _, k := range keys {
		delete(s, k)
	}
}
