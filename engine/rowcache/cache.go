package rowcache

import (
	"hash/maphash"
	"math/bits"

	"github.com/rondokv/rondo/internal/offheap"
)

// Sizes.
const (
	maxShardBytes = 4 << 30 // a shard numbers its units in 32 bits
	minShardBytes = 4 << 20
	indexShare    = 16 // the index takes about one part of so many of the capacity
)

// Cache is a cache of rows by key. Its methods may be called concurrently.
type Cache struct {
	seed   maphash.Seed
	shift  uint
	shards []shard
	mem    []byte

	removals removals
}

// shardsOf returns a power of two near the wanted number, with which a shard is neither too small nor too large.
func shardsOf(capacity int64, wanted int) int {
	n := 1
	for n < wanted && capacity/int64(2*n) >= minShardBytes || capacity/int64(n) > maxShardBytes {
		n *= 2
	}
	return n
}

// New returns a cache that uses about capacity bytes at most, in about so many shards with a lock each. Close gives the bytes back.
// parent is for DropChildren; nil: no key has one.
func New(capacity int64, shards int, parent ParentLen) *Cache {
	n := shardsOf(capacity, shards)
	c := &Cache{seed: maphash.MakeSeed(), shards: make([]shard, n), shift: uint(64 - bits.TrailingZeros(uint(n)))}
	each := (capacity - capacity/indexShare) / int64(n) / unit * unit
	c.mem = offheap.Allocate(int(each) * n)
	c.removals.seed, c.removals.parent = c.seed, parent
	for i := range c.shards {
		c.shards[i].removals = &c.removals
		lo := int64(i) * each
		c.shards[i].init(c.mem[lo : lo+each : lo+each])
	}
	return c
}

// Close empties the cache for good and gives its memory back.
func (c *Cache) Close() {
	c.each((*shard).close)
	offheap.Release(c.mem)
	c.mem = nil
}

// each calls fn for one shard after the other, under its lock.
func (c *Cache) each(fn func(*shard)) {
	for i := range c.shards {
		s := &c.shards[i]
		s.mu.Lock()
		fn(s)
		s.mu.Unlock()
	}
}

// at returns the shard of key, and the part of its hash that the shard uses.
func (c *Cache) at(key []byte) (*shard, uint32) {
	h := maphash.Bytes(c.seed, key)
	return &c.shards[h>>c.shift], uint32(h)
}

// Get appends the row under key to dst; nil when there is none; false when nothing is known of it.
func (c *Cache) Get(dst, key []byte) ([]byte, bool) {
	s, tag := c.at(key)
	s.mu.Lock()
	dst, ok := s.get(dst, tag, key)
	s.mu.Unlock()
	return dst, ok
}

// Put makes a copy of row the row under key.
func (c *Cache) Put(key, row []byte) {
	s, tag := c.at(key)
	s.mu.Lock()
	s.put(tag, key, row)
	s.mu.Unlock()
}

// Update is Put for a row that was written. A full cache takes no new key by it: the row enters when it is read. Otherwise each write of a
// key that nobody reads would have to evict a row.
func (c *Cache) Update(key, row []byte) {
	s, tag := c.at(key)
	s.mu.Lock()
	if !s.full || s.has(tag, key) {
		s.put(tag, key, row)
	}
	s.mu.Unlock()
}

// Delete says that there is no row under key any more. If there was one in the cache, it remembers that: a store may have to go through all former
// versions of a row to find that it was removed.
func (c *Cache) Delete(key []byte) {
	s, tag := c.at(key)
	s.mu.Lock()
	if i, ok := s.find(tag, key); ok {
		r := s.record(uint32(s.index[i]))
		r.empty()
		r.setSince(s.removals.latest.Load())
	}
	s.mu.Unlock()
}

// Has reports whether anything is known of key. It counts as no use of the row.
func (c *Cache) Has(key []byte) bool {
	s, tag := c.at(key)
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.has(tag, key)
}

// Forget forgets the row under key.
func (c *Cache) Forget(key []byte) {
	s, tag := c.at(key)
	s.mu.Lock()
	defer s.mu.Unlock()
	if i, ok := s.find(tag, key); ok {
		s.drop(i)
	}
}

// DropRange forgets the rows under keys in [lo, hi). It looks at every entry.
func (c *Cache) DropRange(lo, hi []byte) { c.each(func(s *shard) { s.dropRange(lo, hi) }) }

// Clear forgets everything, in a time that does not depend on how much there is but for the index.
func (c *Cache) Clear() { c.each((*shard).clear) }

// Metrics are the cache's figures at one moment.
type Metrics struct {
	Hits, Misses             int64
	Entries, Bytes, Capacity int64
}

// Metrics adds up the shards.
func (c *Cache) Metrics() Metrics {
	var m Metrics
	c.each(func(s *shard) {
		m.Hits += s.hits
		m.Misses += s.misses
		m.Entries += int64(s.count)
		m.Bytes += int64(len(s.index) * 8)
		for q := range s.rings {
			m.Bytes += int64(q.used()) * unit
		}
		m.Capacity += int64(s.units())*unit + int64(len(s.index)*8)
	})
	return m
}
