package engine

import (
	"hash/maphash"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/object"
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
	size int // bytes of a generation

	// moving is held while rows go to Pebble, while a range is removed, and while Pebble is asked for rows in order. It comes before mu,
	// and before all locks of Pebble.
	moving sync.Mutex
	chains []chain      // under moving: memory for drain
	rows   []drainedRow // under moving: likewise
	order  []sortedRow  // under moving: likewise

	mu    sync.Mutex
	room  sync.Cond         // on mu: a generation is gone, or why there is none may have changed
	gens  []*generation     // under mu: oldest first; the last one takes writes. Only who holds moving takes some away
	spare []*rowbuffer.Rows // under mu: memory for the next ones, since new pages are dear

	known [rowbuffer.Slots]slotKeys // under mu
	scans uint64                    // under mu: scans of slots that were begun

	pending pendingLog

	full     chan struct{} // capacity 1: a generation is to go to Pebble
	long     chan int      // capacity 1: a slot has many rows
	retiring sync.Mutex    // one at a time does so. Before moving
}

// generation is a part of the buffer that goes to Pebble as a whole.
type generation struct {
	rows  *rowbuffer.Rows
	since uint64 // its rows are in this log or in later ones
}

const (
	// generations is how many there are at once. Beyond that writes wait.
	generations = 4
	// retired is how many go to Pebble together, at least: small tables would be rewritten more often.
	retired = 2
	// longChain is how many rows of a slot are sorted soon: who reads the slot in order waits meanwhile.
	longChain = 2048
	// mostRemovals bounds how many removals of ranges a read has to look at, in each generation.
	mostRemovals = 64
)

func (w *writeBuffer) init(size int) {
	w.seed, w.size = maphash.MakeSeed(), size
	w.room.L = &w.mu
	w.full, w.long = make(chan struct{}, 1), make(chan int, 1)
}

// hash returns the hash of a key. Its upper half is for the index of a generation, its lower one for slotKeys.
func (w *writeBuffer) hash(key []byte) uint64 { return maphash.Bytes(w.seed, key) }

func upper(hash uint64) uint32 { return uint32(hash >> 32) }

// beginLocked begins a generation with room for n bytes at least.
func (w *writeBuffer) beginLocked(n int, log uint64) *generation {
	var rows *rowbuffer.Rows
	if last := len(w.spare) - 1; last >= 0 {
		rows, w.spare = w.spare[last], w.spare[:last]
	}
	if rows == nil || rows.Size() < n {
		if rows != nil {
			rows.Free()
		}
		rows = rowbuffer.New(max(n, w.size))
	}
	g := &generation{rows: rows, since: log}
	w.gens = append(w.gens, g)
	if len(w.gens) > retired {
		w.wakeDrain()
	}
	return g
}

// sortSoon has a slot sorted in the background.
func (w *writeBuffer) sortSoon(slot int) {
	select {
	case w.long <- slot:
	default: // it has more to do
	}
}

func (w *writeBuffer) wakeDrain() {
	select {
	case w.full <- struct{}{}:
	default:
	}
}

// findLocked returns the last write of a row. The row is valid while mu or moving is held.
func (w *writeBuffer) findLocked(hash uint64, key []byte) ([]byte, rowbuffer.Found) {
	for i := len(w.gens) - 1; i >= 0; i-- {
		if row, found := w.gens[i].rows.Find(upper(hash), key); found != rowbuffer.Unknown {
			return row, found
		}
	}
	return nil, rowbuffer.Unknown
}

// get appends the last write of a row to dst. A key that Pebble does not have either is Removed.
func (w *writeBuffer) get(dst, key []byte) ([]byte, rowbuffer.Found) {
	hash := w.hash(key)
	w.mu.Lock()
	defer w.mu.Unlock()
	row, found := w.findLocked(hash, key)
	if found == rowbuffer.Unknown && isKeyRow(key) && w.known[bufferSlot(key)].lacks(hash) {
		found = rowbuffer.Removed
	}
	if found != rowbuffer.Set {
		return nil, found
	}
	return append(dst, row...), found
}

// bufferRows puts the data rows among the writes into the buffer, and their entries into the batch; without one to those that are pending. many
// reports that these are to be logged soon. All are visible at once. It waits for room, unless ranges are removed: then moving is
// held.
func (s *Store) bufferRows(b *pebble.Batch, ws []object.Write, removes bool) (many bool, err error) {
	size := 0
	for i := range ws {
		if w := &ws[i]; w.End != nil || isBuffered(w.Key) {
			size += rowbuffer.EntrySize(w.Key, w.Row)
		}
	}
	if size == 0 {
		return false, nil
	}
	g, err := s.lockBuffer(size, removes)
	if err != nil {
		return false, err
	}
	defer s.buffer.mu.Unlock()
	for i := range ws {
		switch w := &ws[i]; {
		case w.End != nil:
			g.rows.RemoveRange(w.Key, w.End)
			s.buffer.emptiedLocked(w.Key, w.End)
		case isBuffered(w.Key):
			slot := bufferSlot(w.Key)
			entry := g.rows.Add(slot, upper(s.buffer.hash(w.Key)), w.Key, w.Row)
			if g.rows.Count(slot)%longChain == 0 {
				s.buffer.sortSoon(slot)
			}
			if b != nil {
				err = b.LogData(entry, nil)
			} else {
				many, err = s.buffer.pending.addLocked(s.db, entry)
			}
			if err != nil {
				return false, err
			}
		}
	}
	return many, nil
}

// lockBuffer locks the buffer and returns the generation that takes writes, with room for n bytes. After an error it is not locked. With now
// it does not wait for room: there may be one generation more.
func (s *Store) lockBuffer(n int, now bool) (*generation, error) {
	w := &s.buffer
	w.mu.Lock()
	for {
		g := w.gens[len(w.gens)-1]
		if g.rows.Room() >= n && g.rows.Removals() < mostRemovals {
			return g, nil
		}
		if now || len(w.gens) < generations {
			return w.beginLocked(n, s.fs.logs.number()), nil
		}
		err := s.refuse()
		if err == nil {
			err = s.fs.making.refuses()
		}
		if err != nil {
			w.mu.Unlock()
			return nil, err
		}
		w.room.Wait()
	}
}

// awaitRoom waits until the buffer has room for n bytes, or may have another generation.
func (s *Store) awaitRoom(n int) error {
	_, err := s.lockBuffer(n, false)
	if err == nil {
		s.buffer.mu.Unlock()
	}
	return err
}

// look lets writers that wait for room see whether writes are refused meanwhile.
func (w *writeBuffer) look() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.room.Broadcast()
}

// free gives the memory back.
func (w *writeBuffer) free() {
	for _, g := range w.gens {
		g.rows.Free()
	}
	for _, rows := range w.spare {
		rows.Free()
	}
	w.gens, w.spare = nil, nil
}

// bytes returns how much memory the buffer has.
func (w *writeBuffer) bytes() (n int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, g := range w.gens {
		n += int64(g.rows.Size())
	}
	for _, rows := range w.spare {
		n += int64(rows.Size())
	}
	return n
}

// used returns how many bytes of records there are.
func (w *writeBuffer) used() (n int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, g := range w.gens {
		n += int64(g.rows.Size() - g.rows.Room())
	}
	return n
}
