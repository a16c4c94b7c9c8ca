package engine

import (
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/internal/compaction"
)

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

// poke wakes the goroutine that waits on a channel of capacity 1, or lets its next wait end at once.
func poke(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// onPoke starts a goroutine that calls work after each poke of c. It ends when stop is closed.
func (s *Store) onPoke(c <-chan struct{}, work func()) {
	s.wg.Go(func() {
		for {
			select {
			case <-s.stop:
				return
			case <-c:
				work()
			}
		}
	})
}

// moveMark moves the high-water mark. Under No it only sees to it that nothing is pending for long, and notes the needed logs.
func (s *Store) moveMark() {
	if s.opts.Durability != No {
		_ = s.Sync() // an error has latched
	} else if s.buffer.LogPending() == nil && s.buffer.Busy() { // an error has latched
		_ = s.buffer.SaveNeeded(pebble.NoSync)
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

// Background returns a function for one goroutine that reads many rows in the background. Called between its steps, with no lock held, it
// lets requests have their share of the processor.
func (s *Store) Background() (yield func()) { return s.pacer.Background() }

func (s *Store) newReclaimer(manual compaction.Manual) *compaction.Reclaimer {
	return compaction.NewReclaimer(compaction.ReclaimOptions{
		Manual: manual, Buffer: s.buffer, Disk: s.disk, Space: &s.disk.space, Dead: &s.stats.dead, Pacer: s.pacer,
		MemTableBytes: s.opts.MemTableBytes, Cache: s.opts.CacheBytes > 0, Emptied: s.emptied, Written: s.stats.bytesIn.Load, Flush: s.flush,
	})
}
