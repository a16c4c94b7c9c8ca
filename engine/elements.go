package engine

import (
	"sync"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/object"
)

// elementRows knows which elements that are found by name have rows, by 32 bits of each row's hash. So a new one is found to be
// new without a look into any table. Elements that only scans read are left out.
//
// A slot is known once it was empty, until the store closes. Rows that were removed stay in its set, which says too much then and never too
// little. When many were removed the slot is not known any more.
//
// Invariant: a row is noted before the Apply that stores it returns. Callers serialize that with every Get of the row.
type elementRows struct {
	slots  [object.SlotCount]slotElements
	mu     [elementLocks]sync.Mutex // of the slots with the same remainder
	places places
	hash   func(key []byte) uint64
}

func newElementRows(hash func(key []byte) uint64, rowCacheBytes int64) *elementRows {
	return &elementRows{hash: hash, places: places{most: int(max(0, rowCacheBytes) / elementShare / 4)}}
}

// slotElements is the set of a slot: open addressing. A hash also says where the search for it begins, so that the set grows without the rows.
type slotElements struct {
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

// locate returns the slot and the hash of a row that elementRows knows about; false for other rows.
func (e *elementRows) locate(key []byte) (slot int, hash uint32, ok bool) {
	n := object.KeyRowLen(key)
	if n == 0 || !object.FoundByName(key[n]) {
		return 0, 0, false
	}
	return layout.ChainOf(key), max(uint32(e.hash(key)), 1), true
}

func (e *elementRows) lock(slot int) (*slotElements, *sync.Mutex) {
	mu := &e.mu[slot%elementLocks]
	mu.Lock()
	return &e.slots[slot], mu
}

// lacks reports whether there is no row under an element's key for sure.
func (e *elementRows) lacks(key []byte) bool {
	slot, hash, ok := e.locate(key)
	if !ok {
		return false
	}
	k, mu := e.lock(slot)
	defer mu.Unlock()
	return k.known && (k.count == 0 || k.hashes[k.find(hash)] == 0)
}

// note notes a write of an element's row, a nil row being a removal.
func (e *elementRows) note(key, row []byte) {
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

// noteRemoved notes that the rows in [lo, hi) are gone.
func (e *elementRows) noteRemoved(lo, hi []byte) {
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
			k.gone = k.count // nobody knows
		}
		mu.Unlock()
	}
}

func (k *slotElements) find(hash uint32) uint32 {
	mask := uint32(len(k.hashes) - 1)
	for i := hash & mask; ; i = (i + 1) & mask {
		if h := k.hashes[i]; h == 0 || h == hash {
			return i
		}
	}
}

// add adds a hash to a slot's set. When there is no room for it, or when most of the set may be gone, the slot is not known any more.
func (e *elementRows) add(k *slotElements, hash uint32) {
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
func (e *elementRows) forget(k *slotElements) {
	e.places.take(-len(k.hashes))
	*k = slotElements{}
}

// markUnknown forgets the elements of a slot.
func (e *elementRows) markUnknown(slot int) {
	k, mu := e.lock(slot)
	defer mu.Unlock()
	e.forget(k)
}
