package engine

import (
	"fmt"
	"hash/maphash"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/prefetch"
	"github.com/rondokv/rondo/engine/rowbuffer"
)

// writeBuffer holds the latest writes of data rows, until they go to Pebble in the order of their keys (drain.go). Until then a write is
// durable by an entry in Pebble's log that Pebble itself does not look at (replay.go).
//
// Invariants:
//
//   - Every version of a data row that is not in a table is in the buffer, or an entry of the buffer hides it. So Get looks here and in tables,
//     never in memtables.
//   - Rows of one slot go to Pebble in the order in which they were written.
type writeBuffer struct {
	seed maphash.Seed
	size int // bytes of records at which writes wait

	pool    *rowbuffer.Pool
	parts   bufferParts
	sorters sorters

	// Each slot's entries are under the mutex of its part:
	known   [object.SlotCount]slotKeys
	written slotSet // since the last flush for an ingested table

	knownRoom atomic.Int64 // how many more keys may be known

	mu      sync.Mutex // after the mutexes of the parts. It also guards the registers
	room    sync.Cond  // on mu: a generation is gone, or why there is no room may have changed
	pending pendingLog
	stall   stall // changed under mu: writes have waited since the last flush

	fixing  atomic.Int32 // copies of the store whose logs have not been cut yet
	copying sync.RWMutex // shared by the copies of the store that are under way

	full     chan struct{} // capacity 1: a stripe may have to go into tables
	long     chan int      // capacity 1: a slot has many rows
	retiring sync.Mutex    // one at a time does so. Before the sorters
}

func (w *writeBuffer) init(size, parts int) {
	w.parts = make(bufferParts, 1<<(bits.Len(uint(min(max(parts, 1), layout.DataStripes)))-1))
	w.sorters = newSorters(w.parts)
	w.seed, w.size = maphash.MakeSeed(), size
	w.pool = rowbuffer.NewPoolFor(size, layout.DataStripes+(layout.Stripes-layout.DataStripes)*len(w.parts))
	w.room.L = &w.mu
	w.full, w.long = make(chan struct{}, 1), make(chan int, 1)
}

// hash returns the hash of a key. Its upper half is for the index of a generation, its lower one for slotKeys.
func (w *writeBuffer) hash(key []byte) uint64 { return maphash.Bytes(w.seed, key) }

func upper(hash uint64) uint32 { return uint32(hash >> 32) }

// sortSoon has a slot sorted in the background.
func (w *writeBuffer) sortSoon(slot int) {
	select {
	case w.long <- slot:
	default: // it has more to do
	}
}

func (w *writeBuffer) wakeDrain() { poke(w.full) }

// get appends the last write of a row to dst. A key that Pebble does not have either is Removed. It does not find side entries.
func (w *writeBuffer) get(dst, key []byte) ([]byte, rowbuffer.Found) {
	hash := w.hash(key)
	p := w.parts.of(layout.ChainOf(key))
	p.mu.Lock()
	defer p.mu.Unlock()
	row, found := w.answerLocked(p, hash, key)
	if found != rowbuffer.Set {
		return nil, found
	}
	return append(dst, row...), found
}

// has is get without the row.
func (w *writeBuffer) has(key []byte) rowbuffer.Found {
	hash := w.hash(key)
	p := w.parts.of(layout.ChainOf(key))
	p.mu.Lock()
	defer p.mu.Unlock()
	_, found := w.answerLocked(p, hash, key)
	return found
}

// answerLocked is findLocked with what is known of Pebble's keys.
func (w *writeBuffer) answerLocked(p *bufferPart, hash uint64, key []byte) ([]byte, rowbuffer.Found) {
	row, found := p.findLocked(hash, key)
	if found == rowbuffer.Unknown && layout.IsKeyRow(key) && w.known[layout.ChainOf(key)].lacks(hash) {
		found = rowbuffer.Removed
	}
	return row, found
}

// unknown clears the bits in which of the keys that get would answer.
func (w *writeBuffer) unknown(keys [][]byte, which uint32) uint32 {
	w.parts.visit(keys, bitSet(which), func(p *bufferPart, own bitSet) {
		for i := range own.all {
			if _, found := w.answerLocked(p, w.hash(keys[i]), keys[i]); found != rowbuffer.Unknown {
				which &^= 1 << i
			}
		}
	})
	return which
}

// prefetch says that get will soon be called for the keys that have a bit in which.
func (w *writeBuffer) prefetch(keys [][]byte, which uint32) {
	var hashes [32]uint64
	w.parts.visit(keys, bitSet(which), func(p *bufferPart, own bitSet) {
		for i := range own.all {
			slot := layout.ChainOf(keys[i])
			hashes[i] = w.hash(keys[i])
			prefetch.Of(&w.known[slot])
			for _, g := range p.stripes[slot/layout.StripeSlots].gens {
				g.rows.Prefetch(upper(hashes[i]))
			}
		}
		for i := range own.all {
			known := w.known[layout.ChainOf(keys[i])].keys
			prefetch.Front(known[guess(known, hashes[i]):])
		}
	})
}

// bufferRows puts writes of data rows into the buffer, where all become visible at once. In the same step it adds their entries to
// the pending log, behind rest: the part of the write that is not data rows, nil for none. many reports that the pending log is to be written
// soon. It waits for room, unless the caller holds sorters.
func (s *Store) bufferRows(rest *pebble.Batch, ws []object.Write, holdsSorters bool) (many bool, err error) {
	buf := &s.buffer
	parts, entries := buf.parts.changedBy(ws), slices.Grow(make([][]byte, 0, 16), len(ws))
	for buf.parts.lock(parts); parts != 0 && !holdsSorters && buf.isFull(); buf.parts.lock(parts) {
		buf.parts.unlock(parts)
		if err := s.awaitBuffer(buf.isFull); err != nil {
			return false, err
		}
	}
	defer buf.parts.unlock(parts)
	used := buf.pool.Used()
	for i := range ws {
		if w := &ws[i]; w.End != nil {
			s.removeLocked(w.Key, w.End)
		} else if !layout.IsRegister(w.Key) {
			entries = append(entries, s.addLocked(w))
		}
	}
	if holdsSorters || buf.pool.Used() > used {
		buf.wakeDrain()
	}
	if many, err = s.addPending(rest, entries, ws); err != nil {
		return many, fmt.Errorf("%w: %w", object.ErrMayBeStored, err)
	}
	return many, nil
}

// addPending adds one write to the pending log: rest, the entries of its data rows, and the register rows among ws.
func (s *Store) addPending(rest *pebble.Batch, entries [][]byte, ws []object.Write) (many bool, err error) {
	buf := &s.buffer
	buf.mu.Lock()
	defer buf.mu.Unlock()
	if rest != nil {
		err = buf.pending.batchLocked(s.db).Apply(rest, nil)
	}
	for i := 0; i < len(entries) && err == nil; i++ {
		many, err = buf.pending.addLocked(s.db, entries[i])
	}
	for i := 0; i < len(ws) && err == nil; i++ {
		if w := &ws[i]; w.End == nil && layout.IsRegister(w.Key) {
			many, err = s.registers.addLocked(w)
		}
	}
	if err == nil && s.registers.fullLocked() {
		return true, s.registers.moveLocked()
	}
	return many, err
}

// removeLocked hides the buffered rows in [lo, hi).
func (s *Store) removeLocked(lo, hi []byte) {
	first, last, _ := layout.Chains(lo, hi)
	s.buffer.parts.eachStripe(first, last, func(chain int) { s.writableLocked(chain).removeRange(lo, hi) })
	s.buffer.emptiedLocked(lo, hi)
	s.buffer.written.addRange(lo, hi)
}

// addLocked adds a row, and returns its entry.
func (s *Store) addLocked(w *object.Write) []byte {
	s.buffer.written.add(w.Key)
	slot := layout.ChainOf(w.Key)
	rows := s.writableLocked(slot).open
	entry := s.buffer.addTo(rows, slot, w.Key, w.Row)
	if long, ok := rows.Long(); ok {
		s.buffer.sortSoon(slot - slot%layout.StripeSlots + long)
	}
	return entry
}

// addTo adds a row to a generation of its stripe, and returns its entry.
func (w *writeBuffer) addTo(rows *rowbuffer.Rows, slot int, key, row []byte) []byte {
	if layout.IsSideEntry(key) {
		return rows.AddUnindexed(slot%layout.StripeSlots, key, row)
	}
	return rows.Add(slot%layout.StripeSlots, upper(w.hash(key)), key, row)
}

// writableLocked returns the stripe of a chain, with a generation that takes writes.
func (s *Store) writableLocked(chain int) *stripe {
	t := s.buffer.parts.stripe(chain)
	if t.open == nil {
		s.buffer.parts.of(chain).beginLocked(chain/layout.StripeSlots, s.buffer.pool, s.fs.CurrentLog(), s.fs.Age())
	}
	return t
}

func (w *writeBuffer) isFull() bool { return w.pool.Used() >= w.size }

// refusesRemovals reports whether the buffer lacks room for rows or for removals of ranges.
func (w *writeBuffer) refusesRemovals() bool {
	for _, t := range w.parts.allStripes {
		if t.removals.Load() >= mostRemovals {
			return true
		}
	}
	return w.isFull()
}

// awaitBufferLocked waits until there may be more room, or says why writes are refused.
func (s *Store) awaitBufferLocked() error {
	err := s.refuse()
	if err == nil {
		err = s.canFlush()
	}
	if err != nil {
		s.buffer.stall.end()
		return err
	}
	s.buffer.stall.begin()
	s.buffer.wakeDrain()
	s.buffer.room.Wait()
	return nil
}

// awaitRoom waits until the buffer has room for rows and for removals of ranges.
func (s *Store) awaitRoom() error { return s.awaitBuffer(s.buffer.refusesRemovals) }

func (s *Store) awaitBuffer(full func() bool) error {
	s.buffer.mu.Lock()
	defer s.buffer.mu.Unlock()
	for full() {
		if err := s.awaitBufferLocked(); err != nil {
			return err
		}
	}
	return nil
}

// look lets writers that wait for room see whether writes are refused meanwhile.
func (w *writeBuffer) look() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.room.Broadcast()
}

// free gives the memory back.
func (w *writeBuffer) free() {
	w.parts.lockAll()
	defer w.parts.unlockAll()
	w.pool.Free()
	for _, t := range w.parts.allStripes {
		t.open, t.gens = nil, nil
	}
	for i := range w.parts {
		clear(w.parts[i].spare[:])
	}
}

// bytes returns how much memory the buffer has outside of the heap.
func (w *writeBuffer) bytes() int64 { return int64(w.pool.Resident()) }

// used returns about how many bytes of records there are.
func (w *writeBuffer) used() int64 { return int64(w.pool.Used()) }

// fill returns the share of the buffer that is in use.
func (w *writeBuffer) fill() float64 { return float64(w.used()) / float64(w.size) }
