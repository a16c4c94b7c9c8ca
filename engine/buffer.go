package engine

import (
	"fmt"
	"hash/maphash"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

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

	// moving is held while rows go to Pebble, while a range or the pieces of a long data row are removed, and while Pebble is asked for rows
	// in order. It comes before mu, and before all locks of Pebble.
	moving sync.Mutex
	chains []chain      // under moving: memory for drain
	rows   []drainedRow // under moving: likewise
	order  []sortedRow  // under moving: likewise

	mu      sync.Mutex
	room    sync.Cond         // on mu: a generation is gone, or why there is no room may have changed
	pool    *rowbuffer.Pool   // under mu
	stripes [stripes]stripe   // under mu
	spare   []*rowbuffer.Rows // under mu: empty ones, whose indexes have grown

	known     [object.SlotCount]slotKeys // under mu
	knownRoom int                        // under mu: how many more keys may be known

	pending pendingLog
	stall   stall // changed under mu: writes have waited since the last flush

	written slotSet      // under mu: since the last flush for an ingested table
	fixing  atomic.Int32 // copies of the store whose logs have not been cut yet
	copying sync.RWMutex // shared by the copies of the store that are under way

	full     chan struct{} // capacity 1: a stripe may have to go into tables
	long     chan int      // capacity 1: a slot has many rows
	retiring sync.Mutex    // one at a time does so. Before moving
}

func (w *writeBuffer) init(size int) {
	w.seed, w.size, w.pool = maphash.MakeSeed(), size, rowbuffer.NewPool(size)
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

// findLocked returns the last write of a row. The row is valid while mu or moving is held.
func (w *writeBuffer) findLocked(hash uint64, key []byte) ([]byte, rowbuffer.Found) {
	gens := w.stripes[bufferSlot(key)/stripeSlots].gens
	for i := len(gens) - 1; i >= 0; i-- {
		if row, found := gens[i].rows.Find(upper(hash), key); found != rowbuffer.Unknown {
			return row, found
		}
	}
	return nil, rowbuffer.Unknown
}

// get appends the last write of a row to dst. A key that Pebble does not have either is Removed. It does not find side entries.
func (w *writeBuffer) get(dst, key []byte) ([]byte, rowbuffer.Found) {
	hash := w.hash(key)
	w.mu.Lock()
	defer w.mu.Unlock()
	row, found := w.answerLocked(hash, key)
	if found != rowbuffer.Set {
		return nil, found
	}
	return append(dst, row...), found
}

// has is get without the row.
func (w *writeBuffer) has(key []byte) rowbuffer.Found {
	hash := w.hash(key)
	w.mu.Lock()
	defer w.mu.Unlock()
	_, found := w.answerLocked(hash, key)
	return found
}

// answerLocked is findLocked with what is known of Pebble's keys.
func (w *writeBuffer) answerLocked(hash uint64, key []byte) ([]byte, rowbuffer.Found) {
	row, found := w.findLocked(hash, key)
	if found == rowbuffer.Unknown && isKeyRow(key) && w.known[bufferSlot(key)].lacks(hash) {
		found = rowbuffer.Removed
	}
	return row, found
}

// unknown clears the bits in which of the keys that get would answer.
func (w *writeBuffer) unknown(keys [][]byte, which uint32) uint32 {
	w.mu.Lock()
	defer w.mu.Unlock()
	for left := which; left != 0; left &= left - 1 {
		i := bits.TrailingZeros32(left)
		if _, found := w.answerLocked(w.hash(keys[i]), keys[i]); found != rowbuffer.Unknown {
			which &^= 1 << i
		}
	}
	return which
}

// prefetch says that get will soon be called for the keys that have a bit in which.
func (w *writeBuffer) prefetch(keys [][]byte, which uint32) {
	var hashes [32]uint64
	w.mu.Lock()
	defer w.mu.Unlock()
	for left := which; left != 0; left &= left - 1 {
		i := bits.TrailingZeros32(left)
		slot := bufferSlot(keys[i])
		hashes[i] = w.hash(keys[i])
		prefetch.Of(&w.known[slot])
		for _, g := range w.stripes[slot/stripeSlots].gens {
			g.rows.Prefetch(upper(hashes[i]))
		}
	}
	for left := which; left != 0; left &= left - 1 {
		i := bits.TrailingZeros32(left)
		known := w.known[bufferSlot(keys[i])].keys
		prefetch.Front(known[guess(known, hashes[i]):])
	}
}

// bufferRows puts writes of data rows into the buffer, where all become visible at once. In the same step it adds their entries to
// the pending log, behind rest: the part of the write that is not data rows, nil for none. many reports that the pending log is to be written
// soon. It waits for room, unless the caller holds moving.
func (s *Store) bufferRows(rest *pebble.Batch, ws []object.Write, holdsMoving bool) (many bool, err error) {
	buf := &s.buffer
	buf.mu.Lock()
	defer buf.mu.Unlock()
	for !holdsMoving && buf.fullLocked() && slices.ContainsFunc(ws, func(w object.Write) bool { return !isRegister(w.Key) }) {
		if err := s.awaitBufferLocked(); err != nil {
			return false, err
		}
	}
	if rest != nil {
		err = buf.pending.batchLocked(s.db).Apply(rest, nil)
	}
	used := buf.pool.Used()
	for i := 0; i < len(ws) && err == nil; i++ {
		if w := &ws[i]; w.End != nil {
			for n := range stripesOf(w.Key, w.End).all {
				s.writableLocked(n).RemoveRange(w.Key, w.End)
			}
			buf.emptiedLocked(w.Key, w.End)
			buf.written.addRange(w.Key, w.End)
		} else if isRegister(w.Key) {
			many, err = s.registers.addLocked(w)
		} else {
			many, err = buf.pending.addLocked(s.db, s.addLocked(w))
		}
	}
	if err == nil && s.registers.fullLocked() {
		many, err = true, s.registers.moveLocked()
	}
	if holdsMoving || buf.pool.Used() > used {
		buf.wakeDrain()
	}
	if err != nil {
		return many, fmt.Errorf("%w: %w", object.ErrMayBeStored, err)
	}
	return many, nil
}

// addLocked adds a row, and returns its entry.
func (s *Store) addLocked(w *object.Write) []byte {
	s.buffer.written.add(w.Key)
	slot := bufferSlot(w.Key)
	rows := s.writableLocked(slot / stripeSlots)
	entry := s.buffer.addTo(rows, slot, w.Key, w.Row)
	if long, ok := rows.Long(); ok {
		s.buffer.sortSoon(slot - slot%stripeSlots + long)
	}
	return entry
}

// addTo adds a row to a generation of its stripe, and returns its entry.
func (w *writeBuffer) addTo(rows *rowbuffer.Rows, slot int, key, row []byte) []byte {
	if isSideEntry(key) {
		return rows.AddUnindexed(slot%stripeSlots, key, row)
	}
	return rows.Add(slot%stripeSlots, upper(w.hash(key)), key, row)
}

// writableLocked returns the rows that take the writes of a stripe.
func (s *Store) writableLocked(stripe int) *rowbuffer.Rows {
	if rows := s.buffer.stripes[stripe].open; rows != nil {
		return rows
	}
	return s.buffer.beginLocked(stripe, s.fs.CurrentLog(), s.fs.Age())
}

func (w *writeBuffer) fullLocked() bool { return w.pool.Used() >= w.size }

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
func (s *Store) awaitRoom() error {
	w := &s.buffer
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.fullLocked() || slices.ContainsFunc(w.stripes[:], func(t stripe) bool { return t.removals() >= mostRemovals }) {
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
	w.mu.Lock()
	defer w.mu.Unlock()
	w.pool.Free()
	w.stripes, w.spare = [stripes]stripe{}, nil
}

// bytes returns how much memory the buffer has outside of the heap.
func (w *writeBuffer) bytes() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return int64(w.pool.Resident())
}

// used returns about how many bytes of records there are.
func (w *writeBuffer) used() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return int64(w.pool.Used())
}

// fill returns the share of the buffer that is in use.
func (w *writeBuffer) fill() float64 { return float64(w.used()) / float64(w.size) }
