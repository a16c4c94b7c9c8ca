package engine

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/damage"
	"github.com/rondokv/rondo/engine/layout"
)

// Sync makes everything durable that was applied before the call, under every policy, and records it with the high-water mark.
func (s *Store) Sync() error {
	if err := s.refuse(); err != nil {
		return err
	}
	s.syncMu.Lock()
	defer s.syncMu.Unlock()
	if err := s.buffer.SaveNeeded(pebble.NoSync); err != nil {
		return err
	}
	n, err := s.writeMark()
	if err != nil {
		return err
	}
	at, err := s.fs.Sync()
	if err != nil {
		return err
	}
	return s.id.update(func(id *identity) { id.Mark, id.Synced = n, at })
}

// writeMark writes the next mark and returns it. It waits for the commit, but not for the disk.
func (s *Store) writeMark() (uint64, error) {
	s.unmarked.Store(false)
	n := s.id.get().Mark + 1
	b := s.db.NewBatch()
	if err := b.Set(damage.MarkKey(), layout.AppendCRC(binary.BigEndian.AppendUint64(nil, n)), nil); err != nil {
		return 0, errors.Join(err, b.Close())
	}
	if err := errors.Join(s.buffer.ApplyBatch(b), b.Close()); err != nil {
		return 0, fmt.Errorf("engine: write high-water mark: %w", err)
	}
	return n, s.join(0).Wait()
}

// runSync is the background goroutine. Once in each interval it syncs the log and lets the high-water mark move (under No it only
// syncs rotated logs), and checks the disk and whether files can be created. It ends when stop is closed.
func (s *Store) runSync() {
	tick := time.NewTicker(s.opts.SyncInterval)
	defer tick.Stop()
	for {
		select {
		case <-s.stop:
			return
		case <-s.fs.Rotated(): // a log was rotated: sync it and close it
			_, _ = s.fs.Sync() // an error has latched
			s.fs.Prepare()
		case <-s.fs.Grown():
			s.fs.WriteBack()
		case <-tick.C:
			poke(s.released)
			s.disk.check()
			s.fs.Prepare()
			s.buffer.WakeWriters()
			s.buffer.Tick(s.stats.applies.Load(), s.stats.bytesIn.Load())
			s.buffer.WakeFlusher()
			s.refusal.tell(s.Writable())
			if s.unmarked.Load() {
				s.requestMark()
			}
		}
	}
}

// requestMark syncs the log, except under No, and then has moveMark called. The two are separate because the commit of the marker row may
// have to wait for room in the memtables, and the sync of acknowledged writes must not.
func (s *Store) requestMark() {
	if s.opts.Durability != No {
		if _, err := s.fs.Sync(); err != nil {
			return
		}
	}
	poke(s.markWanted)
}

// moveMark moves the high-water mark. Under No it only sees to it that nothing is pending for long, and notes the needed logs.
func (s *Store) moveMark() {
	if s.opts.Durability != No {
		_ = s.Sync() // an error has latched
	} else if s.buffer.LogPending() == nil && s.buffer.Busy() { // an error has latched
		_ = s.buffer.SaveNeeded(pebble.NoSync)
	}
}
