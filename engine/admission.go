package engine

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/engine/internal/writebuffer"
)

// Writable returns nil while the store takes writes, else the reason for refusing them. ErrDiskFull, ErrNoFiles and ErrBacklog are temporary.
// It never waits.
func (s *Store) Writable() error {
	if err := s.refuse(); err != nil {
		return err
	}
	if err := s.fs.CanCreate(); err != nil {
		return err
	}
	return cmp.Or(s.disk.refuses(), s.gate.Refuses())
}

// canFlush reports why the whole write buffer cannot be flushed now. A manual compaction needs the same, because it may begin with a flush.
func (s *Store) canFlush() error { return cmp.Or(s.fs.CanCreate(), s.disk.admitFlush(0)) }

// admit refuses a write if there is no disk space, if no files can be created, or if level 0 cannot be compacted.
func (s *Store) admit(size int, freeing bool) error {
	err := s.fs.CanCreate() // deletes too: only new tables free room
	if err == nil && s.gate != nil {
		err = s.gate.Admit(freeing)
	}
	if err == nil {
		err = s.disk.admit(int64(size), freeing)
	}
	if err != nil {
		s.stats.refused.Add(1)
		s.refusal.tell(s.Writable())
	}
	return err
}

// refusal reports once that writes are refused, and once that they are accepted again.
type refusal struct {
	onWritable func(reason error)

	mu   sync.Mutex
	told bool // under mu: the refusal was reported
}

func (r *refusal) tell(reason error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if (reason != nil) == r.told {
		return
	}
	r.told = reason != nil
	r.onWritable(reason)
}

// WriteStalls shows when the writes of a store wait for flushes or compactions.
type WriteStalls struct{ Store *Store }

// Current returns how long writes have waited without any progress; 0 if none waits. It does not block.
func (w WriteStalls) Current() time.Duration {
	s := w.Store
	return max(s.buffer.Stall.Age(), s.pebbleStall.Age(), s.gate.StalledFor(), s.ceilingStall.age())
}

// ceilingGrace is how long a raise of the clock's ceiling may take before it is a stall. It is about half of the room that the clock has left.
const ceilingGrace = 400 * time.Millisecond

// ceilingStall times a raise of the clock's ceiling whose sync waits behind flushes or compactions. Writes get no stamps without the raise.
// A slow sync without such work is no stall, because it is the sign of a sick disk.
type ceilingStall struct {
	raise   writebuffer.Stall
	writers atomic.Int32 // flushes and compactions under way
	behind  atomic.Bool  // one of them has ended during the raise
}

func (c *ceilingStall) beginRaise() {
	c.behind.Store(false)
	c.raise.Begin()
}

func (c *ceilingStall) endRaise() { c.raise.End() }

func (c *ceilingStall) beginTables() { c.writers.Add(1) }

func (c *ceilingStall) endTables() {
	c.behind.Store(true)
	c.writers.Add(-1)
}

func (c *ceilingStall) age() time.Duration {
	if c.writers.Load() == 0 && !c.behind.Load() {
		return 0
	}
	return max(0, c.raise.Age()-ceilingGrace)
}
