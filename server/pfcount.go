package server

import (
	"hash/maphash"
	"sync/atomic"
)

// cachedCounts is the number of slots of a countCache. A new count replaces the count in its slot.
const cachedCounts = 1 << 14

// countCache remembers the results of PFCOUNT by a hash of the value, so no write has to invalidate them. The hash has 64 bits and a random
// seed. Any goroutine may use the cache.
type countCache struct {
	seed  maphash.Seed
	slots [cachedCounts]atomic.Pointer[cachedCount]
}

type cachedCount struct {
	hash uint64
	n    int64
}

func newCountCache() *countCache { return &countCache{seed: maphash.MakeSeed()} }

// get is a command.CountCache.
func (c *countCache) get(value []byte, count func([]byte) (int64, bool)) (int64, bool) {
	hash := maphash.Bytes(c.seed, value)
	slot := &c.slots[hash%cachedCounts]
	if known := slot.Load(); known != nil && known.hash == hash {
		return known.n, true
	}
	n, ok := count(value)
	if ok {
		slot.Store(&cachedCount{hash, n})
	}
	return n, ok
}
