package tracking

import (
	"container/heap"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/datatype/object"
)

// table records which clients have cached which keys. Each entry is linked from both sides, so a key, a client and an expiry are
// removed without a search and leave nothing behind. It is not safe for concurrent use.
type table struct {
	keys   map[string]*trackedKey
	due    dueHeap // the keys that expire
	copies int64   // pairs of a key and a client
	names  int64   // the length of all keys
}

// What a key and a copy take in a table, besides the key's name.
const keyBytes, copyBytes = 160, 48

// limits are the limits of each table. 0 is no limit.
type limits struct{ keys, bytes atomic.Int64 }

// evictionsPerKey returns how many keys a new key may evict: one more than its own size needs, so a table above a lowered limit shrinks.
func evictionsPerKey(key object.KeyRef) int { return 2 + len(key.Name)/keyBytes }

func (t *table) exceeds(l *limits) bool {
	keys, maxKeys, maxBytes := int64(len(t.keys)), l.keys.Load(), l.bytes.Load()
	return maxKeys > 0 && keys > maxKeys || maxBytes > 0 && keys*keyBytes+t.copies*copyBytes+t.names > maxBytes
}

// trackedKey is a key that at least one client has cached.
type trackedKey struct {
	name     string
	caches   []*clientCache
	dbs      object.DBSet // that the key was read in
	expireAt int64        // when the first copy expires, in ms since the Unix epoch; 0: never
	dueIndex int          // in table.due, if expireAt is set
}

// clientCache is the cache of one client, from CLIENT TRACKING ON until OFF, or the caches of all clients of another node.
type clientCache struct {
	client *Client             // the client's present options; nil after OFF, and for another node
	node   *subscriber         // nil for a client
	keys   map[*trackedKey]int // with the index of this cache in trackedKey.caches
}

// add records that a client has a copy of a key.
func (t *table) add(c *clientCache, key object.KeyRef) {
	k := t.keys[string(key.Name)]
	if k == nil {
		if t.keys == nil {
			t.keys = make(map[string]*trackedKey)
		}
		k = &trackedKey{name: string(key.Name)}
		t.keys[k.name] = k
		t.names += int64(len(k.name))
	}
	k.dbs = k.dbs.With(key.DB)
	if _, known := c.keys[k]; known {
		return
	}
	if c.keys == nil {
		c.keys = make(map[*trackedKey]int)
	}
	c.keys[k] = len(k.caches)
	k.caches = append(k.caches, c)
	t.copies++
}

// remove deletes a client's copy of a key, and the key with its last copy. REQUIRES: the client has the copy.
func (t *table) remove(c *clientCache, k *trackedKey) {
	at, last := c.keys[k], len(k.caches)-1
	moved := k.caches[last]
	k.caches[at], moved.keys[k] = moved, at
	k.caches[last] = nil
	k.caches = k.caches[:last]
	delete(c.keys, k)
	t.copies--
	if last > 0 {
		return
	}
	delete(t.keys, k.name)
	t.names -= int64(len(k.name))
	if k.expireAt != 0 {
		heap.Remove(&t.due, k.dueIndex)
	}
}

// keysPerLock is how many keys are removed at a time. Writes wait for the table's mutex meanwhile.
const keysPerLock = 1024

// removeAll deletes all copies of a cache. It releases the table's mutex now and then.
func (t *table) removeAll(c *clientCache, mu *sync.Mutex) {
	removed := 0
	for k := range c.keys {
		t.remove(c, k)
		if removed++; removed%keysPerLock == 0 {
			mu.Unlock()
			runtime.Gosched()
			mu.Lock()
		}
	}
}

// expire records that a copy of a key expires at a time, unless another copy expires earlier.
func (t *table) expire(k *trackedKey, at int64) {
	switch {
	case k.expireAt == 0:
		k.expireAt = at
		heap.Push(&t.due, k)
	case at < k.expireAt:
		k.expireAt = at
		heap.Fix(&t.due, k.dueIndex)
	}
}

// expired returns a key with a copy that has expired by now; nil if there is none.
func (t *table) expired(now int64) *trackedKey {
	if len(t.due) > 0 && t.due[0].expireAt <= now {
		return t.due[0]
	}
	return nil
}

// random returns some key; nil if the table is empty.
func (t *table) random() *trackedKey {
	for _, k := range t.keys {
		return k
	}
	return nil
}

type dueHeap []*trackedKey

func (h dueHeap) Len() int           { return len(h) }
func (h dueHeap) Less(i, j int) bool { return h[i].expireAt < h[j].expireAt }

func (h dueHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].dueIndex, h[j].dueIndex = i, j
}

// Push implements heap.Interface.
func (h *dueHeap) Push(x any) {
	k := x.(*trackedKey)
	k.dueIndex = len(*h)
	*h = append(*h, k)
}

// Pop implements heap.Interface.
func (h *dueHeap) Pop() any {
	last := len(*h) - 1
	k := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return k
}

// changeLog reports whether a key may have changed since some moment, in constant space. Keys share its entries, so it may report a change
// of another key. It never misses one. It is not safe for concurrent use.
type changeLog struct {
	count uint64          // of all changes: the present moment
	last  [1 << 14]uint64 // count at the last change, by the hash of the key
}

func (l *changeLog) add(hash uint64) {
	l.count++
	l.last[hash%uint64(len(l.last))] = l.count
}

func (l *changeLog) changedSince(hash, moment uint64) bool {
	return l.last[hash%uint64(len(l.last))] > moment
}
