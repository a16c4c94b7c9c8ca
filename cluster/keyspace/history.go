package keyspace

import (
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/datatype/object"
)

// state is the number of keys in some slots, and the sum of their key hashes. Replicas with equal states have the same keys.
type state struct {
	keys   int64
	digest uint64
}

// historyLen is how many changes a history keeps. It stops recording after that many changes without a reader.
const historyLen = 1 << 15

// history records the states through which slots pass while a census runs. It is safe for concurrent use.
type history struct {
	on atomic.Bool

	mu      sync.Mutex
	changes *[historyLen]change // a ring buffer, made for the first reader
	next    uint64              // position of the next change; the first has 1
	until   uint64              // position at which recording stops
}

type change struct {
	state
	slot object.Slot
	db   uint8
}

func (h *history) record(c change) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.changes[h.next%historyLen] = c
	h.next++
	h.on.Store(h.next < h.until)
}

// follow returns the changes that are still kept from a position on, none for position 0, and the position of the next change.
func (h *history) follow(from uint64) (changes []change, next uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.changes == nil {
		h.changes, h.next = new([historyLen]change), 1
	}
	for at := max(from, h.next-min(h.next, historyLen)); from != 0 && at < h.next; at++ {
		changes = append(changes, h.changes[at%historyLen])
	}
	h.until = h.next + historyLen
	h.on.Store(true)
	return changes, h.next
}
