package engine

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/rondokv/rondo/engine/rowbuffer"
)

const (
	// drainSlots is how many slots are drained in one go: others wait so long for an iterator.
	drainSlots = 64
	// drainBytes is about how large the batches are: other writes run in between.
	drainBytes = 256 << 10
)

// drain gives Pebble the rows of slots first to last that only the first n generations have, as they were at one instant. In the order of
// their keys a row costs the memtable a fraction of what it costs alone. REQUIRES: moving is held.
func (s *Store) drain(first, last, n int) error {
	gens, chains := s.buffer.take(first, last, n)
	if len(chains) == 0 {
		return nil
	}
	d := s.newDrainer(gens)
	done := d.sortAll(chains)
	d.apply()
	d.end()
	if d.err == nil {
		return nil
	}
	s.buffer.restore(gens, chains[done:]) // some of these rows are in Pebble and will come again
	return fmt.Errorf("engine: sort rows: %w", d.err)
}

// take takes the chains of slots first to last out of the first n generations. It returns all generations. REQUIRES: moving is held.
func (w *writeBuffer) take(first, last, n int) ([]*generation, []chain) {
	w.chains = w.chains[:0]
	w.mu.Lock()
	defer w.mu.Unlock()
	for slot := first; slot <= last; slot++ {
		for i := min(n, len(w.gens)) - 1; i >= 0; i-- {
			if at := w.gens[i].rows.Take(slot); at != 0 {
				w.chains = append(w.chains, chain{i, slot, at})
			}
		}
	}
	return w.gens, w.chains
}

// restore undoes take.
func (w *writeBuffer) restore(gens []*generation, chains []chain) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range chains {
		gens[c.gen].rows.Restore(c.slot, c.last)
	}
}

// chain is what a generation had of a slot.
type chain struct {
	gen, slot int
	last      uint32
}

// ordered calls look while Pebble has all rows of slots first to last.
func (s *Store) ordered(first, last int, look func() error) error {
	if last-first >= drainSlots {
		if err := s.drainSlowly(first, last, math.MaxInt); err != nil {
			return err
		}
	}
	s.buffer.moving.Lock()
	defer s.buffer.moving.Unlock()
	if err := s.drain(first, last, math.MaxInt); err != nil {
		return err
	}
	return look()
}

// drainSlowly drains a few slots at a time, so that others have their turn.
func (s *Store) drainSlowly(first, last, n int) error {
	p := s.pacer.Worker()
	for ; first <= last; first += drainSlots {
		s.buffer.moving.Lock()
		err := s.drain(first, min(last, first+drainSlots-1), n)
		s.buffer.moving.Unlock()
		if err != nil {
			return err
		}
		p.Yield()
	}
	return nil
}

// runDrain brings full generations into tables.
func (s *Store) runDrain() {
	defer s.wg.Done()
	for {
		select {
		case <-s.stop:
			return
		case <-s.latch.failed:
			s.buffer.look()
			return
		case <-s.buffer.full:
			if s.retire() != nil { // it has latched, or no files can be created
				s.retireLater()
			}
		}
	}
}

// runSort drains slots that have many rows.
func (s *Store) runSort() {
	defer s.wg.Done()
	for {
		select {
		case <-s.stop:
			return
		case <-s.latch.failed:
			return
		case slot := <-s.buffer.long:
			s.buffer.moving.Lock()
			_ = s.drain(slot, slot, math.MaxInt) // an error comes again when the generation is to be brought into tables
			s.buffer.moving.Unlock()
		}
	}
}

// retireLater lets the next try wait.
func (s *Store) retireLater() {
	select {
	case <-s.stop:
	case <-s.latch.failed:
	case <-time.After(noRoomPause):
	}
	s.buffer.wakeDrain()
}

// retire brings all generations but the last into tables, forgets them, and removes the logs that only they needed.
func (s *Store) retire() error {
	w := &s.buffer
	w.retiring.Lock()
	defer w.retiring.Unlock()
	w.mu.Lock()
	n := len(w.gens) - 1
	w.mu.Unlock()
	if n == 0 {
		return nil
	}
	if err := s.drainSlowly(0, rowbuffer.Slots-1, n); err != nil {
		return err
	}
	if err := s.fs.making.refuses(); err != nil {
		return err
	}
	flushed, err := s.db.AsyncFlush()
	if err != nil {
		return fmt.Errorf("engine: flush: %w", err)
	}
	select {
	case <-flushed:
	case <-s.stop:
		return nil
	case <-s.latch.failed:
		return s.latch.err()
	}
	since := w.forget(n, s.fs.logs.number)
	if err := s.id.update(func(id *identity) { id.First = since }); err != nil {
		return err
	}
	s.fs.kept.release(since)
	s.fs.kept.remove(s.fs.FS)
	s.sublevels.Store(s.db.Metrics().Levels[0].Sublevels)
	return nil
}

// Flush brings all rows into tables.
func (s *Store) Flush() error {
	w := &s.buffer
	w.mu.Lock()
	w.beginLocked(0, s.fs.logs.number())
	w.mu.Unlock()
	return s.retire()
}

// forget drops the first n generations, and returns the log from which on the others are.
func (w *writeBuffer) forget(n int, log func() uint64) (since uint64) {
	w.moving.Lock()
	w.mu.Lock()
	gone := w.gens[:n]
	w.gens = slices.Clone(w.gens[n:])
	first := w.gens[0]
	if first.rows.Empty() {
		first.since = log()
	}
	since = first.since
	w.room.Broadcast()
	w.mu.Unlock()
	w.moving.Unlock()
	for _, g := range gone {
		w.recycle(g.rows)
	}
	return since
}

// recycle keeps memory for the next generation.
func (w *writeBuffer) recycle(rows *rowbuffer.Rows) {
	if rows.Size() == w.size {
		rows.Reset() // touches much: not under mu
		w.mu.Lock()
		defer w.mu.Unlock()
		if len(w.spare)+len(w.gens) < generations {
			w.spare = append(w.spare, rows)
			return
		}
	}
	rows.Free()
}

// mostKept is how many logs the write buffer may keep that Pebble needs no longer.
const mostKept = 3

// retireOld begins a new generation if the present one has kept logs for long.
func (s *Store) retireOld() {
	if s.fs.kept.count() <= mostKept {
		return
	}
	w := &s.buffer
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.gens) <= retired {
		w.beginLocked(0, s.fs.logs.number())
	}
	w.wakeDrain()
}
