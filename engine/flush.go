package engine

import (
	"errors"
	"time"

	"github.com/rondokv/rondo/engine/compaction"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/logfs"
)

// emptyEvery is the shortest pause between two flushes of the whole write buffer on a full disk. Its rows keep logs on the disk.
const emptyEvery = 500 * time.Millisecond

// runFlush flushes the stripes of the write buffer when they are due.
func (s *Store) runFlush() {
	var emptied time.Time
	for {
		select {
		case <-s.stop:
			return
		case <-s.latch.Failed():
			s.buffer.WakeWriters()
			return
		case <-s.buffer.FlushWanted:
		}
		due := s.buffer.Due()
		if s.disk.full.Load() && s.buffer.Used() > 0 && time.Since(emptied) >= emptyEvery {
			due, emptied = layout.AllStripes, time.Now()
		}
		if due != 0 {
			if s.flush(due) != nil { // it has latched, or the disk has no space or no files
				s.pause(logfs.RetryPause)
			}
			poke(s.released)
			s.pause(compaction.FlushDelay(s.level0.Sublevels()))
			s.buffer.WakeFlusher()
		}
	}
}

// flush flushes some stripes of the write buffer if the disk has space, and releases the logs that are not needed any more.
func (s *Store) flush(set layout.StripeSet) error {
	s.flushing.Lock()
	defer s.flushing.Unlock()
	s.ceilingStall.beginTables()
	defer s.ceilingStall.endTables()
	s.disk.check()
	if err := s.disk.admitFlush(s.buffer.BytesIn(layout.AllStripes &^ set)); err != nil {
		return err
	}
	if err := s.buffer.Flush(set); err != nil {
		return err
	}
	first := s.buffer.FirstNeeded()
	if err := s.id.update(func(id *identity) { id.First = first }); err != nil {
		return err
	}
	s.fs.Kept().Release(first)
	m := s.db.Metrics()
	s.level0.Count(m)
	s.compression.Follow(m, s.buffer.Size())
	return nil
}

// flushAll tries once to bring all buffered rows into tables, and reports whether it has. Otherwise the next start finds them in the log.
func (s *Store) flushAll() bool {
	s.forgetFailedJob()
	if s.refuse() != nil || s.canFlush() != nil || s.buffer.MoveRegisters() != nil {
		return false
	}
	return s.buffer.Used() == 0 || s.buffer.Drain(0, layout.LastChain) == nil && s.buffer.FlushMemTable(s.failedJob) == nil
}

// forgetFailedJob makes the next wait for a flush or a compaction ignore the failures so far.
func (s *Store) forgetFailedJob() {
	select {
	case <-s.failedJob:
	default:
	}
}

// prepareReplayFlush waits until level 0 can take a flush. It returns an error if a replay cannot flush the write buffer.
func (s *Store) prepareReplayFlush() error {
	s.forgetFailedJob()
	s.disk.check()
	if err := s.canFlush(); err != nil {
		return err
	}
	return s.awaitLevel0()
}

var errNoCompactions = errors.New("engine: level 0 is full, and compactions do not run")

// awaitLevel0 waits until level 0 has space for the whole write buffer. Pebble would wait too, but for ever if compactions fail.
func (s *Store) awaitLevel0() error {
	const tick, patience = 50 * time.Millisecond, 100 // ticks without a compaction
	for idle := 0; idle < patience && len(s.failedJob) == 0 && s.latch.Err() == nil; idle++ {
		m := s.db.Metrics()
		if s.level0.Count(m); s.level0.Sublevels() < compaction.L0Stop-memTables {
			return nil
		}
		if m.Compact.NumInProgress > 0 {
			idle = 0
		}
		s.pause(tick)
	}
	return errNoCompactions
}
