package rowcache

import "github.com/rondokv/rondo/internal/offheap"

// A row that outgrows its record leaves a dead one behind. In a full cache the clock takes those out. In one that is mostly empty they
// would take more and more memory, so its rings are compacted.
const (
	// deadPart: a ring is compacted while more than one part of so many of it is dead,
	deadPart = 8
	// and more than so many units, below which no page would come free.
	leastDead = offheap.Page / unit
)

// compact moves records from the tail of a ring to its head, and leaves the dead ones out. It does work in proportion to a record of n units
// that has just been replaced.
func (s *shard) compact(q *ring, n uint32) {
	for end := q.tail + 2*deadPart*uint64(n); q.tail < end && q.dead > max(q.used()/deadPart, leastDead); {
		r, place := q.oldest()
		if q.pop(r); r.live() {
			s.again(q, r, place, r.ref())
		}
	}
	q.discard()
}

// discard gives the pages back that the tail has left behind.
func (q *ring) discard() {
	const page = offheap.Page / unit
	if q.tail-q.discarded < page {
		return
	}
	place := q.tail % q.units
	behind := min(q.tail-q.discarded+page, place, q.units-q.used()) // the page in which the tail was is whole only now
	offheap.Discard(q.mem[(place-behind)*unit : place*unit])
	q.discarded = q.tail
}
