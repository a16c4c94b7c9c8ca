package compaction

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/tier"
)

// Scheduler says when Pebble may begin a compaction: as many run at once as Pebble wants, but none begins while Pebble opens. Open waits for
// running compactions, and would take seconds after a crash.
type Scheduler struct {
	held  func() bool            // Pebble opens, or a compaction has just failed
	rests func() bool            // optional compactions wait
	db    pebble.DBForCompaction // set once, by Register
	poke  chan struct{}          // capacity 1: one more may be allowed
	stop  chan struct{}
	halt  sync.Once // closes stop
	done  sync.WaitGroup

	mu      sync.Mutex // after the locks of Pebble
	running int
	stopped bool
}

// NewScheduler returns the scheduler for one open of Pebble. No compaction begins while held is true, and no optional one while rests is true.
func NewScheduler(held, rests func() bool) *Scheduler {
	return &Scheduler{held: held, rests: rests, poke: make(chan struct{}, 1), stop: make(chan struct{})}
}

// Register implements pebble.CompactionScheduler.
func (c *Scheduler) Register(_ int, db pebble.DBForCompaction) {
	c.db = db
	c.done.Go(c.run)
}

// Unregister implements pebble.CompactionScheduler.
func (c *Scheduler) Unregister() {
	c.mu.Lock()
	c.stopped = true
	c.mu.Unlock()
	c.Halt()
}

// Halt returns when no compaction that has had to wait can begin any more. It must precede the cancellation of a manual compaction:
// Pebble keeps the pick of a waiting compaction, and panics if it is to run a cancelled one.
func (c *Scheduler) Halt() {
	c.halt.Do(func() { close(c.stop) })
	c.done.Wait()
}

// TrySchedule implements pebble.CompactionScheduler.
func (c *Scheduler) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	if c.rests() {
		c.Wake() // only run may ask for the kind of the compaction, because the caller holds Pebble's mutex
		return false, c
	}
	return c.take(), c
}

// UpdateGetAllowedWithoutPermission implements pebble.CompactionScheduler.
func (c *Scheduler) UpdateGetAllowedWithoutPermission() { c.Wake() }

// take counts one more compaction as running, if it may run.
func (c *Scheduler) take() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stopped || c.held() || c.running >= c.db.GetAllowedWithoutPermission() {
		return false
	}
	c.running++
	return true
}

// giveBack undoes take.
func (c *Scheduler) giveBack() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running--
}

// Done implements pebble.CompactionGrantHandle.
func (c *Scheduler) Done() {
	c.giveBack()
	c.Wake()
}

// Wake begins the compactions that may run by now.
func (c *Scheduler) Wake() {
	select {
	case c.poke <- struct{}{}:
	default:
	}
}

// run begins compactions that had to wait.
func (c *Scheduler) run() {
	tick := time.NewTicker(time.Second) // what Pebble allows may grow by itself
	defer tick.Stop()
	for {
		select {
		case <-c.stop:
			return
		case <-c.poke:
		case <-tick.C:
		}
		for !c.putsOff() && c.take() {
			if !c.db.Schedule(c) { // none waits
				c.giveBack()
				break
			}
		}
	}
}

// putsOff reports whether the next compaction is optional, and must wait.
func (c *Scheduler) putsOff() bool {
	if !c.rests() {
		return false
	}
	waits, next := c.db.GetWaitingCompaction()
	return !waits || next.Optional
}

// Started implements pebble.CompactionGrantHandle.
func (c *Scheduler) Started() {}

// MeasureCPU implements pebble.CompactionGrantHandle.
func (c *Scheduler) MeasureCPU(pebble.CompactionGoroutineKind) {}

// CumulativeStats implements pebble.CompactionGrantHandle.
func (c *Scheduler) CumulativeStats(pebble.CompactionGrantHandleStats) {}

const (
	// FailurePause follows a compaction that could not read the tier. A longer pause would delay the compactions of local tables.
	FailurePause = 500 * time.Millisecond
	// failureMemory is for how long the tier counts as unreachable after such a failure. It covers the pause and a read that times out.
	failureMemory = 10 * time.Second
)

// Backoff remembers why compactions should pause. The zero value is ready for use.
type Backoff struct {
	mu             sync.Mutex
	failed, outage time.Time // the last failed read of the tier, and the last temporary failure

	restUntil atomic.Pointer[time.Time]
}

// NoteError is for EventListener.BackgroundError. Pebble avoids the tables of a failed compaction for 30 seconds, but would retry those of
// level 0 at once.
func (b *Backoff) NoteError(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch now := time.Now(); {
	case errors.Is(err, object.ErrUnreachable):
		b.failed, b.outage = now, now
	case errors.Is(err, tier.ErrMissing):
		b.failed = now
	}
}

// Pauses reports whether a compaction has just failed to read the tier.
func (b *Backoff) Pauses() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return time.Since(b.failed) < FailurePause
}

// Unreachable reports whether compactions cannot read the tier.
func (b *Backoff) Unreachable() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return time.Since(b.outage) < failureMemory
}

const (
	// restFactor is how many times as long as a compaction of tombstones the rest after it is, up to longestRest.
	restFactor  = 30
	longestRest = 10 * time.Second
)

// NoteEnd is for EventListener.CompactionEnd. It limits the time that goes into compactions of tombstones. Pebble starts one for each new
// table that has many, and rewrites up to 40 times the size of that table. Under steady eviction, it would rewrite the whole expiry index
// after each flush.
func (b *Backoff) NoteEnd(info pebble.CompactionInfo) {
	if info.Reason == "tombstone-density" {
		b.restUntil.Store(new(time.Now().Add(min(restFactor*info.Duration, longestRest))))
	}
}

// Rests reports whether optional compactions should wait, after a compaction of tombstones.
func (b *Backoff) Rests() bool {
	until := b.restUntil.Load()
	return until != nil && time.Now().Before(*until)
}
