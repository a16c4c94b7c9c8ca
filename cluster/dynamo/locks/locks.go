package locks

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/invariants"
	"github.com/rondokv/rondo/internal/prefetch"
)

// KeyID stands for a key in the lock queue.
type KeyID = Key

// KeyIDs returns the ids of some keys, in their order.
func KeyIDs(secret object.Secret, keys []object.KeyRef) []KeyID {
	ids := make([]KeyID, len(keys))
	for i, k := range keys {
		ids[i] = KeyOf(secret, k)
	}
	return ids
}

// Ticket is a transaction's place in the lock queue.
type Ticket struct {
	Op      uint64       // the operation
	Age     object.Stamp // lower is older
	Keys    []KeyID
	Granted bool
	Held    bool // it is that of a hold which has not ended
	Blocked bool // its operation waits for nothing but the keys. A pass need not look at that operation until they are free
	Served  bool // its transaction has used the keys, and has not failed with them
	Weak    bool // it is that of a weak write which may still leave the queue

	Overwrites bool // it is that of a lock which will probably read no other replica
}

// Queue gives transactions their keys, the oldest first. A transaction gets all its keys at once, so there is no deadlock. One that
// finds more keys gives back what it has, and keeps its age. Transactions over several slots keep their keys meanwhile: see txn/hold.go.
type Queue struct {
	Tickets []*Ticket // by age
	Wanted  KeySet    // the keys of all tickets, and perhaps of tickets that have left since the last pass
	taken   KeySet    // the keys that later tickets cannot have, as far as the last pass has got
	strong  KeySet    // the keys of the tickets that are not weak; filled by OnlyWeakWait
	passing []*Ticket // the buffer of InPass

	knowsStrong bool // strong is filled for this pass
}

// keptTickets limits the buffers of an empty queue.
const keptTickets = 16

// Add inserts a ticket by its age.
func (q *Queue) Add(t *Ticket) {
	at, _ := slices.BinarySearchFunc(q.Tickets, t.Age, func(o *Ticket, age object.Stamp) int { return o.Age.Compare(age) })
	q.Tickets = slices.Insert(q.Tickets, at, t)
	q.Want(t.Keys)
}

// Prefetch prefetches the lists of a short queue.
func (q *Queue) Prefetch() {
	prefetch.Front(q.Tickets)
	prefetch.Front(q.passing)
	prefetch.Front(q.Wanted.slots)
	prefetch.Front(q.taken.slots)
}

// Want notes that a ticket needs some keys.
func (q *Queue) Want(keys []KeyID) { q.Wanted.Add(keys) }

// Contested reports whether a transaction has or waits for one of the keys.
func (q *Queue) Contested(secret object.Secret, keys []object.KeyRef) bool {
	return q.Wanted.Len() > 0 && slices.ContainsFunc(keys, func(k object.KeyRef) bool { return q.Wanted.Has(KeyOf(secret, k)) })
}

// BeginPass removes the tickets that are not live, and takes the keys of the granted ones.
func (q *Queue) BeginPass(live func(*Ticket) bool) {
	q.Tickets = slices.DeleteFunc(q.Tickets, func(t *Ticket) bool { return !live(t) })
	clear(q.passing)
	q.strong.Release()
	q.knowsStrong = false
	if len(q.Tickets) == 0 {
		q.Wanted.Release()
		q.taken.Release()
		if cap(q.Tickets) > keptTickets {
			q.Tickets, q.passing = nil, nil
		}
		return
	}
	q.Wanted.Clear()
	q.taken.Clear()
	for i, t := range q.Tickets {
		if invariants.Enabled {
			invariants.Assert(i == 0 || !t.Age.Before(q.Tickets[i-1].Age), "locks: the tickets are out of order")
			// Adopted entries have no age. They may share a key, since the earlier entry may be finished already.
			invariants.Assert(!t.Granted || t.Age.IsZero() || q.Free(t.Keys), "locks: a key has two holders")
		}
		q.Want(t.Keys)
		if t.Granted {
			q.Take(t.Keys)
		}
	}
}

// InPass returns a copy of the tickets, since a pass adds tickets as it goes. The copy is valid until the next BeginPass.
func (q *Queue) InPass() []*Ticket {
	q.passing = append(q.passing[:0], q.Tickets...)
	return q.passing
}

// Take keeps keys from the remaining tickets of the pass.
func (q *Queue) Take(keys []KeyID) { q.taken.Add(keys) }

// Free reports whether no earlier ticket of the pass has taken one of the keys.
func (q *Queue) Free(keys []KeyID) bool { return !q.taken.HasAny(keys) }

// OnlyWeakWait reports whether all tickets that want one of the keys are weak.
func (q *Queue) OnlyWeakWait(keys []KeyID) bool {
	for i := 0; i < len(q.Tickets) && !q.knowsStrong; i++ {
		if t := q.Tickets[i]; !t.Weak {
			q.strong.Add(t.Keys)
		}
	}
	q.knowsStrong = true
	return !q.strong.HasAny(keys)
}

// WaitsLast reports whether a new ticket is the youngest, and needs a key that the last pass has found taken.
func (q *Queue) WaitsLast(t *Ticket) bool {
	return q.Tickets[len(q.Tickets)-1] == t && !q.Free(t.Keys)
}
