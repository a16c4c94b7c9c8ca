package engine

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/logfs"
)

// emptyEvery is the shortest pause between two flushes of the whole write buffer on a full disk. Its rows keep logs on the disk.
const emptyEvery = 500 * time.Millisecond

// runDrain brings stripes of the write buffer into tables when they are due.
func (s *Store) runDrain() {
	var emptied time.Time
	for {
		select {
		case <-s.stop:
			return
		case <-s.latch.Failed():
			s.buffer.look()
			return
		case <-s.buffer.full:
		}
		due := cmp.Or(s.buffer.due(s.fs.Age(), s.quiet.ticks.Load() >= quietTicks), s.lull.due(&s.buffer, s.fs.Age()))
		if s.disk.full.Load() && s.buffer.used() > 0 && time.Since(emptied) >= emptyEvery {
			due, emptied = layout.AllStripes, time.Now()
		}
		if due != 0 {
			if s.retire(due) != nil { // it has latched, or the disk has no space or no files
				s.pause(logfs.RetryPause)
			}
			poke(s.retired)
			s.pause(flushDelay(int(s.sublevels.Load())))
			s.buffer.wakeDrain()
		}
	}
}

// pause waits for d, or until the store stops.
func (s *Store) pause(d time.Duration) {
	select {
	case <-s.stop:
	case <-s.latch.Failed():
	case <-time.After(d):
	}
}

// retire brings what some stripes have now into tables, forgets it, and releases the logs that nobody needs then.
func (s *Store) retire(set layout.StripeSet) error {
	w := &s.buffer
	w.retiring.Lock()
	defer w.retiring.Unlock()
	s.ceilingStall.beginTables()
	defer s.ceilingStall.endTables()
	s.disk.check()
	if err := s.disk.admitFlush(w.bytesIn(layout.AllStripes &^ set)); err != nil {
		return err
	}
	w.seal(set)
	for n := range set.All {
		if err := s.drainSlowly(n*layout.StripeSlots, (n+1)*layout.StripeSlots-1, sealedRows); err != nil {
			return err
		}
	}
	if err := s.registers.drain(); err != nil {
		return err
	}
	if err := s.flushMemTable(nil); err != nil {
		return err
	}
	s.points.Update()
	poke(s.points.changed)
	w.forget(set)
	first := s.firstNeeded()
	if err := s.id.update(func(id *identity) { id.First = first }); err != nil {
		return err
	}
	s.fs.Kept().Release(first)
	m := s.db.Metrics()
	s.countSublevels(m)
	s.compression.follow(m, w.size)
	return nil
}

var errFlushAbandoned = errors.New("engine: the flush was abandoned")

// flushMemTable returns when the memtable is in tables. Pebble repeats a failed flush for ever, so the wait also ends when giveUp receives.
func (s *Store) flushMemTable(giveUp <-chan struct{}) error {
	if err := s.fs.CanCreate(); err != nil {
		return err
	}
	flushed, err := s.db.AsyncFlush()
	if err != nil {
		return fmt.Errorf("engine: flush: %w", err)
	}
	select {
	case <-flushed:
		return nil
	case <-giveUp:
		return errFlushAbandoned
	case <-s.stop:
		return ErrClosed
	case <-s.latch.Failed():
		return s.latch.Err()
	}
}

// seal lets later writes to some stripes begin new generations, before the memtable is flushed.
func (w *writeBuffer) seal(set layout.StripeSet) {
	w.parts.lockAll()
	defer w.parts.unlockAll()
	for n, t := range w.parts.allStripes {
		if set.Has(n) {
			t.open, t.read = nil, false
		}
	}
}

// forget drops the sealed generations of some stripes.
func (w *writeBuffer) forget(set layout.StripeSet) {
	for i := range w.parts {
		p, sorters := &w.parts[i], w.sorters.lockParts(1<<i)
		p.mu.Lock()
		for n := range set.All {
			p.forgetLocked(n)
		}
		p.mu.Unlock()
		w.sorters.unlock(sorters)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stall.end()
	w.room.Broadcast()
}
