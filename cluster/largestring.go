package cluster

import (
	"container/list"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/datatype/object"
)

// stringCache implements rows.LargeStrings. Each hit is checked against the store, so no write, flush or repair has to know of the cache.
// At its limit it evicts the least recently used strings.
type stringCache struct {
	version     func(key []byte) ([16]byte, bool) // Engine.LongRowVersion
	partitionOf func(object.Slot) *partition
	limit       int
	counts      [countedSlots]atomic.Int32 // of the entries, by slot: most reads need not take mu

	mu      sync.Mutex
	entries map[string]*list.Element
	recency list.List // of *cachedString; the front was used last
	bytes   int
}

const countedSlots = 256

type cachedString struct {
	rows.LargeString
	slot    object.Slot
	key     string
	version [16]byte
}

func (e *cachedString) size() int { return len(e.key) + len(e.Row) + len(e.Value) }

func newStringCache(version func(key []byte) ([16]byte, bool), limit int, partitionOf func(object.Slot) *partition) *stringCache {
	return &stringCache{version: version, partitionOf: partitionOf, limit: limit, entries: make(map[string]*list.Element)}
}

// Get implements rows.LargeStrings.
func (c *stringCache) Get(slot object.Slot, key []byte) (rows.LargeString, bool) {
	if c.counts[slot%countedSlots].Load() == 0 {
		return rows.LargeString{}, false
	}
	e, p := c.find(key), c.partitionOf(slot)
	if e == nil {
		return rows.LargeString{}, false
	}
	if version, ok := c.version(key); !ok || version != e.version || p.left {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.removeLocked(c.entries[e.key])
		return rows.LargeString{}, false
	}
	return e.LargeString, true
}

func (c *stringCache) find(key []byte) *cachedString {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := c.entries[string(key)]
	if at == nil {
		return nil
	}
	c.recency.MoveToFront(at)
	return at.Value.(*cachedString)
}

// Put implements rows.LargeStrings. The row cannot have changed since it was read, because its partition is locked.
func (c *stringCache) Put(slot object.Slot, key []byte, s rows.LargeString) {
	version, ok := c.version(key)
	e := &cachedString{LargeString: s, slot: slot, key: string(key), version: version}
	if !ok || e.size() > c.limit || c.partitionOf(slot).left {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.removeLocked(c.entries[e.key])
	for c.bytes += e.size(); c.bytes > c.limit; {
		c.removeLocked(c.recency.Back())
	}
	c.entries[e.key] = c.recency.PushFront(e)
	c.counts[slot%countedSlots].Add(1)
}

// removeLocked removes an entry, which may be nil.
func (c *stringCache) removeLocked(at *list.Element) {
	if at == nil {
		return
	}
	e := c.recency.Remove(at).(*cachedString)
	delete(c.entries, e.key)
	c.bytes -= e.size()
	c.counts[e.slot%countedSlots].Add(-1)
}
