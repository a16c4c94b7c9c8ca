package rowcache

import (
	"math"
	"sync"

	"github.com/rondokv/rondo/internal/offheap"
)

// Loan lets a cache use further memory for a time, in steps of one size. A step gives each shard an annex: one more ring that works like the main ring.
// So the work of returning a step does not depend on the size of the cache. The methods may be called concurrently with those of the cache.
type Loan struct {
	cache *Cache
	each  int // bytes of an annex

	mu    sync.Mutex // before the mutex of a shard
	steps [][]byte
}

// NewLoan returns a loan of no memory yet. REQUIRES: a cache has one loan, which returns all steps before the cache is closed.
func NewLoan(c *Cache, stepBytes int64) *Loan {
	return &Loan{cache: c, each: max(int(stepBytes)/len(c.shards)/unit, 1) * unit}
}

// Bytes returns the memory that the cache has borrowed.
func (l *Loan) Bytes() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return int64(len(l.steps)) * int64(l.each*len(l.cache.shards))
}

// Grow adds a step if the cache has filled all its memory, and reports whether it did.
func (l *Loan) Grow() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	wanted := true
	l.cache.each(func(s *shard) { wanted = wanted && s.full && s.units()+uint64(l.each/unit) < math.MaxUint32 })
	if !wanted {
		return false
	}
	mem := offheap.Allocate(l.each * len(l.cache.shards))
	l.steps = append(l.steps, mem)
	l.cache.each(func(s *shard) {
		s.annexes = append(s.annexes, ring{mem: mem[:l.each:l.each], base: uint32(s.units()), units: uint64(l.each / unit)})
		s.full, mem = false, mem[l.each:]
	})
	return true
}

// Shrink evicts the rows of the last step, and returns its memory to the system. It reports false if nothing is borrowed.
func (l *Loan) Shrink() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	last := len(l.steps) - 1
	if last < 0 {
		return false
	}
	l.cache.each((*shard).dropAnnex)
	offheap.Release(l.steps[last])
	l.steps[last], l.steps = nil, l.steps[:last]
	return true
}

func (s *shard) dropAnnex() {
	last := len(s.annexes) - 1
	for q := &s.annexes[last]; q.used() > 0; {
		s.evict(q)
	}
	s.annexes[last], s.annexes = ring{}, s.annexes[:last]
	s.filling = min(s.filling, last)
	if len(s.index) > startSlots && s.count*4 < len(s.index) {
		s.resizeIndex(len(s.index) / 2)
	}
}

// units returns the size of all rings.
func (s *shard) units() uint64 {
	last := s.mainOrAnnex(len(s.annexes))
	return uint64(last.base) + last.units
}

// mainOrAnnex returns the main ring for 0, and the annexes from 1 on.
func (s *shard) mainOrAnnex(n int) *ring {
	if n == 0 {
		return &s.main
	}
	return &s.annexes[n-1]
}

// rings yields all rings.
func (s *shard) rings(yield func(*ring) bool) {
	more := yield(&s.window)
	for n := 0; more && n <= len(s.annexes); n++ {
		more = yield(s.mainOrAnnex(n))
	}
}

// fillUnused moves a record that has left the window to a ring that was never full, if there is one.
func (s *shard) fillUnused(r record, from uint32) bool {
	for !s.moved(s.mainOrAnnex(s.filling), r, from, 0) {
		if s.filling == len(s.annexes) {
			return false
		}
		s.filling++
	}
	return true
}

// ringFor returns the ring in which a record competes for a place. Each ring gets tags in proportion to its size.
func (s *shard) ringFor(tag uint32) *ring {
	q, _ := s.ringAt(s.main.location(uint64(tag) * (s.units() - s.window.units) >> 32))
	return q
}
