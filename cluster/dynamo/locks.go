package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/internal/batch"
	"github.com/rondokv/rondo/engine/object"
)

// keyID stands for a key in the lock queue.
type keyID = batch.Key

// keyIDs returns the ids of some keys, in their order.
func keyIDs(secret object.Secret, keys []object.KeyRef) []keyID {
	ids := make([]keyID, len(keys))
	for i, k := range keys {
		ids[i] = batch.KeyOf(secret, k)
	}
	return ids
}

// ticket is a transaction's place in the lock queue.
type ticket struct {
	op      uint64       // the operation
	age     object.Stamp // lower is older
	keys    []keyID
	granted bool
	held    bool // it is that of a hold which has not ended
	weak    bool // it is that of a weak write which may still leave the queue
}

// lockQueue gives transactions their keys, the oldest first. A transaction gets all its keys at once, so there is no deadlock. One that
// finds more keys gives back what it has, and keeps its age. Transactions over several slots keep their keys meanwhile: see holds.
type lockQueue struct {
	tickets []*ticket    // by age
	wanted  batch.KeySet // the keys of all tickets, and perhaps of tickets that have left since the last pass
	taken   batch.KeySet // the keys that later tickets cannot have, as far as the last pass has got
	strong  batch.KeySet // the keys of the tickets that are not weak; filled by onlyWeakWait
	passing []*ticket    // the buffer of inPass

	knowsStrong bool // strong is filled for this pass
}

// keptTickets limits the buffers of an empty queue.
const keptTickets = 16

// add inserts a ticket by its age.
func (q *lockQueue) add(t *ticket) {
	at, _ := slices.BinarySearchFunc(q.tickets, t.age, func(o *ticket, age object.Stamp) int { return o.age.Compare(age) })
	q.tickets = slices.Insert(q.tickets, at, t)
	q.want(t.keys)
}

// want notes that a ticket needs some keys.
func (q *lockQueue) want(keys []keyID) { q.wanted.Add(keys) }

// contested reports whether a transaction has or waits for one of the keys.
func (q *lockQueue) contested(secret object.Secret, keys []object.KeyRef) bool {
	return q.wanted.Len() > 0 && slices.ContainsFunc(keys, func(k object.KeyRef) bool { return q.wanted.Has(batch.KeyOf(secret, k)) })
}

// beginPass removes the tickets that are not live, and takes the keys of the granted ones.
func (q *lockQueue) beginPass(live func(*ticket) bool) {
	q.tickets = slices.DeleteFunc(q.tickets, func(t *ticket) bool { return !live(t) })
	clear(q.passing)
	q.strong.Release()
	q.knowsStrong = false
	if len(q.tickets) == 0 {
		q.wanted.Release()
		q.taken.Release()
		if cap(q.tickets) > keptTickets {
			q.tickets, q.passing = nil, nil
		}
		return
	}
	q.wanted.Clear()
	q.taken.Clear()
	for _, t := range q.tickets {
		q.want(t.keys)
		if t.granted {
			q.take(t.keys)
		}
	}
}

// inPass returns a copy of the tickets, since a pass adds tickets as it goes. The copy is valid until the next beginPass.
func (q *lockQueue) inPass() []*ticket {
	q.passing = append(q.passing[:0], q.tickets...)
	return q.passing
}

// take keeps keys from the remaining tickets of the pass.
func (q *lockQueue) take(keys []keyID) { q.taken.Add(keys) }

// free reports whether no earlier ticket of the pass has taken one of the keys.
func (q *lockQueue) free(keys []keyID) bool { return !q.taken.HasAny(keys) }

// onlyWeakWait reports whether all tickets that want one of the keys are weak.
func (q *lockQueue) onlyWeakWait(keys []keyID) bool {
	for i := 0; i < len(q.tickets) && !q.knowsStrong; i++ {
		if t := q.tickets[i]; !t.weak {
			q.strong.Add(t.keys)
		}
	}
	q.knowsStrong = true
	return !q.strong.HasAny(keys)
}

// waitsLast reports whether a new ticket is the youngest, and needs a key that the last pass has found taken.
func (q *lockQueue) waitsLast(t *ticket) bool {
	return q.tickets[len(q.tickets)-1] == t && !q.free(t.keys)
}
