package engine

import (
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/engine/internal/writebuffer"
)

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
