package engine

import (
	"slices"

	"github.com/rondokv/rondo/engine/internal/layout"
)

// slotKeys says which key rows Pebble may have in a slot, by 16 bits of each key's hash. So a key that does not exist is found out without a
// look into any table, but for one in 32 at most. A slot is known once it was empty, until the store closes. For other slots
// the filters of the tables answer.
//
// Invariant: whoever gives Pebble a key row adds the key first. Keys are only taken out with the whole slot.
type slotKeys struct {
	keys  []uint16 // ascending
	known bool     // keys has all of them
}

// mostKnown is the number of keys above which a slot is not known: its hashes would say little.
const mostKnown = 2048

// knownRoom returns how many keys may be known in all slots together. They take up to a quarter as much memory as the caches.
func knownRoom(cacheBytes int64) int {
	const bytesAKey = 3 // with the room to grow
	return int(max(cacheBytes, 0) / 4 / bytesAKey)
}

// setKnownLocked replaces what is known of a slot. If there is no room for it, nothing is known.
func (w *writeBuffer) setKnownLocked(slot int, k slotKeys) {
	if more := len(k.keys) - len(w.known[slot].keys); more != 0 && w.knownRoom.Add(-int64(more)) < 0 && more > 0 {
		w.knownRoom.Add(int64(len(k.keys)))
		k = slotKeys{}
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
func (k *slotKeys) add(hash uint64) {
	if k.known {
		k.keys = with(k.keys, hash)
	}
	if len(k.keys) > mostKnown {
		*k = slotKeys{}
	}
}

// lacks reports whether Pebble has no row of the key for sure.
func (k *slotKeys) lacks(hash uint64) bool {
	_, found := search(k.keys, hash)
	return k.known && !found
}

// emptiedLocked notes that Pebble has no rows in [lo, hi), once it has removed them.
func (w *writeBuffer) emptiedLocked(lo, hi []byte) {
	first, last, some := layout.KeyRowSlots(lo, hi)
	for slot := first; some && slot <= last; slot++ {
		if layout.CoversSlots(lo, hi, slot, slot+1) {
			w.setKnownLocked(slot, slotKeys{known: true})
		}
	}
}

// markUnknown forgets the keys of a slot.
func (w *writeBuffer) markUnknown(slot int) {
	p := w.parts.of(slot)
	p.mu.Lock()
	defer p.mu.Unlock()
	w.setKnownLocked(slot, slotKeys{})
}
