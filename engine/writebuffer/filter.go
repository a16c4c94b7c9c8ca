package writebuffer

import (
	"slices"
	"sync"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/layout"
)

// keyFilter says which key rows Pebble may have in a slot, by 16 bits of each key's hash. So at least 31 of 32 reads of absent keys need no
// table. A slot is known from the moment when it is empty until the store closes. For other slots the filters of the tables answer.
//
// Invariant: whoever gives Pebble a key row adds the key first. Keys are only taken out with the whole slot.
type keyFilter struct {
	keys  []uint16 // ascending
	known bool     // keys has all of them
}

// mostKnown is the number of keys above which a slot is not known: its hashes would say little.
const mostKnown = 2048

// mostFilteredKeys returns how many keys may be known in all slots together. They take up to a quarter as much memory as the caches.
func mostFilteredKeys(cacheBytes int64) int {
	const bytesAKey = 3 // with the room to grow
	return int(max(cacheBytes, 0) / 4 / bytesAKey)
}

// setKnownLocked replaces what is known of a slot. If there is no room for it, nothing is known.
func (w *Buffer) setKnownLocked(slot int, k keyFilter) {
	if more := len(k.keys) - len(w.known[slot].keys); more != 0 && w.knownRoom.Add(-int64(more)) < 0 && more > 0 {
		w.knownRoom.Add(int64(len(k.keys)))
		k = keyFilter{}
	}
	w.known[slot] = k
}

// guess returns about where a hash is among keys, which are spread evenly.
func guess(keys []uint16, hash uint64) int { return len(keys) * int(uint16(hash)) >> 16 }

// search returns where a hash is among keys, or would be. It mostly touches one line of the processor's cache.
func search(keys []uint16, hash uint64) (at int, found bool) {
	for at = guess(keys, hash); at > 0 && keys[at-1] >= uint16(hash); {
		at--
	}
	for at < len(keys) && keys[at] < uint16(hash) {
		at++
	}
	return at, at < len(keys) && keys[at] == uint16(hash)
}

func with(keys []uint16, hash uint64) []uint16 {
	if at, found := search(keys, hash); !found {
		if len(keys) == cap(keys) { // append would double the memory
			keys = append(make([]uint16, 0, len(keys)+len(keys)/8+16), keys...)
		}
		return slices.Insert(keys, at, uint16(hash))
	}
	return keys
}

// add notes a key that Pebble is about to get.
func (k *keyFilter) add(hash uint64) {
	if k.known {
		k.keys = with(k.keys, hash)
	}
	if len(k.keys) > mostKnown {
		*k = keyFilter{}
	}
}

// lacks reports whether Pebble has no row of the key for sure.
func (k *keyFilter) lacks(hash uint64) bool {
	_, found := search(k.keys, hash)
	return k.known && !found
}

// emptiedLocked notes that Pebble has no rows in [lo, hi), once it has removed them.
func (w *Buffer) emptiedLocked(lo, hi []byte) {
	first, last, some := layout.KeyRowSlots(lo, hi)
	for slot := first; some && slot <= last; slot++ {
		if layout.CoversSlots(lo, hi, slot, slot+1) {
			w.setKnownLocked(slot, keyFilter{known: true})
		}
	}
}

// MarkEmpty says that Pebble has no rows at all, so the filters of all slots are complete. REQUIRES: nothing else uses the buffer yet.
func (w *Buffer) MarkEmpty() {
	for i := range object.SlotCount {
		w.known[i].known, w.Elements.slots[i].known = true, true
	}
}

// MarkUnknown gives up the filters of a slot, because Pebble has got rows that bypassed the buffer.
func (w *Buffer) MarkUnknown(slot int) {
	p := w.parts.of(slot)
	p.mu.Lock()
	w.setKnownLocked(slot, keyFilter{})
	p.mu.Unlock()
	k, mu := w.Elements.lock(slot)
	defer mu.Unlock()
	w.Elements.forget(k)
}

// ElementFilter says which elements may have rows, by 32 bits of each row's hash. So the write of a new element needs no table.
// It has only the elements that are read by name, not those that only scans read.
//
// A slot is known from the moment when it is empty until the store closes. Removed rows stay in its set, which then has too many rows but
// never too few. After many removals the slot is not known any more.
//
// Invariant: a row is noted before the Apply that stores it returns. Callers serialize that with every Get of the row.
type ElementFilter struct {
	slots  [object.SlotCount]elementSet
	mu     [elementLocks]sync.Mutex // of the slots with the same remainder
	places places
	hash   func(key []byte) uint64
}

func newElementFilter(hash func(key []byte) uint64, rowCacheBytes int64) *ElementFilter {
	return &ElementFilter{hash: hash, places: places{most: int(max(0, rowCacheBytes) / elementShare / 4)}}
}

// elementSet is the set of a slot: open addressing. A hash also says where the search for it begins, so that the set grows without the rows.
type elementSet struct {
	hashes []uint32 // 0: an empty place
	count  uint32
	gone   uint32 // about how many of them have no row any more
	known  bool   // hashes has all rows
}

const (
	elementLocks = 64
	// elementShare: all sets together take one part of so many of the row cache's size at most.
	elementShare = 8
	// leastPlaces is how many places the set of a slot begins with.
	leastPlaces = 16
	// leastGone is how many rows must have been removed before a slot is given up.
	leastGone = 4096
)

// places bounds the places of all sets.
type places struct {
	mu         sync.Mutex
	most, used int
}

// take changes how many places are used; false when there would be too many.
func (p *places) take(n int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n > 0 && p.used+n > p.most {
		return false
	}
	p.used += n
	return true
}

// locate returns the slot and the hash of a row that ElementFilter knows about; false for other rows.
func (e *ElementFilter) locate(key []byte) (slot int, hash uint32, ok bool) {
	n := object.KeyRowLen(key)
	if n == 0 || !object.FoundByName(key[n]) {
		return 0, 0, false
	}
	return layout.ChainOf(key), max(uint32(e.hash(key)), 1), true
}

func (e *ElementFilter) lock(slot int) (*elementSet, *sync.Mutex) {
	mu := &e.mu[slot%elementLocks]
	mu.Lock()
	return &e.slots[slot], mu
}

// Lacks reports whether there is no row under an element's key for sure.
func (e *ElementFilter) Lacks(key []byte) bool {
	slot, hash, ok := e.locate(key)
	if !ok {
		return false
	}
	k, mu := e.lock(slot)
	defer mu.Unlock()
	return k.known && (k.count == 0 || k.hashes[k.find(hash)] == 0)
}

// Note notes a write of an element's row, a nil row being a removal.
func (e *ElementFilter) Note(key, row []byte) {
	slot, hash, ok := e.locate(key)
	if !ok {
		return
	}
	k, mu := e.lock(slot)
	defer mu.Unlock()
	switch {
	case !k.known:
	case row == nil:
		k.gone++
	default:
		e.add(k, hash)
	}
}

// NoteRemoved notes that the rows in [lo, hi) are gone.
func (e *ElementFilter) NoteRemoved(lo, hi []byte) {
	first, last, several := layout.KeyRowSlots(lo, hi)
	if !several {
		if object.KeyRowLen(lo) == 0 {
			return
		}
		first = layout.ChainOf(lo) // the elements of one key
		last = first
	}
	for slot := first; slot <= last; slot++ {
		k, mu := e.lock(slot)
		if layout.CoversSlots(lo, hi, slot, slot+1) {
			e.forget(k)
			k.known = true
		} else {
			k.gone = k.count // any number of them may be gone
		}
		mu.Unlock()
	}
}

func (k *elementSet) find(hash uint32) uint32 {
	mask := uint32(len(k.hashes) - 1)
	for i := hash & mask; ; i = (i + 1) & mask {
		if h := k.hashes[i]; h == 0 || h == hash {
			return i
		}
	}
}

// add adds a hash to a slot's set. When there is no room for it, or when most of the set may be gone, the slot is not known any more.
func (e *ElementFilter) add(k *elementSet, hash uint32) {
	if int(k.count)*4 >= len(k.hashes)*3 {
		old := k.hashes
		stale := k.gone >= leastGone && k.gone > k.count/2
		if stale || !e.places.take(max(leastPlaces, len(old))) {
			e.forget(k)
			return
		}
		k.hashes = make([]uint32, max(leastPlaces, 2*len(old)))
		for _, h := range old {
			if h != 0 {
				k.hashes[k.find(h)] = h
			}
		}
	}
	if i := k.find(hash); k.hashes[i] == 0 {
		k.hashes[i] = hash
		k.count++
	}
}

// forget makes a slot unknown.
func (e *ElementFilter) forget(k *elementSet) {
	e.places.take(-len(k.hashes))
	*k = elementSet{}
}
