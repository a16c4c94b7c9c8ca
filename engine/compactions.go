package engine

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/internal/tier"
)

// compactions says when Pebble may begin a compaction: as many run at once as Pebble wants, but none begins while Pebble opens. Open waits for those
// that run, and would take seconds after a crash.
type compactions struct {
	held  func() bool            // Pebble opens, or a compaction has just failed
	rests func() bool            // optional compactions wait
	db    pebble.DBForCompaction // set once, by Register
	poke  chan struct{}          // capacity 1: one more may be allowed
	stop  chan struct{}
	done  sync.WaitGroup

	mu      sync.Mutex // after the locks of Pebble
	running int
	stopped bool
}

func newCompactions(held, rests func() bool) *compactions {
	return &compactions{held: held, rests: rests, poke: make(chan struct{}, 1), stop: make(chan struct{})}
}

// Register implements pebble.CompactionScheduler.
func (c *compactions) Register(_ int, db pebble.DBForCompaction) {
	c.db = db
	c.done.Go(c.run)
}

// Unregister implements pebble.CompactionScheduler.
func (c *compactions) Unregister() {
	c.mu.Lock()
	c.stopped = true
	c.mu.Unlock()
	close(c.stop)
	c.done.Wait()
}

// TrySchedule implements pebble.CompactionScheduler.
func (c *compactions) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	if c.rests() {
		c.wake() // only run may ask for the kind of the compaction, because the caller holds Pebble's mutex
		return false, c
	}
	return c.take(), c
}

// UpdateGetAllowedWithoutPermission implements pebble.CompactionScheduler.
func (c *compactions) UpdateGetAllowedWithoutPermission() { c.wake() }

// take counts one more as running, if it may run.
func (c *compactions) take() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stopped || c.held() || c.running >= c.db.GetAllowedWithoutPermission() {
		return false
	}
	c.running++
	return true
}

// giveBack is for one that was taken and does not run, or not any more.
func (c *compactions) giveBack() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running--
}

// Done implements pebble.CompactionGrantHandle.
func (c *compactions) Done() {
	c.giveBack()
	c.wake()
}

func (c *compactions) wake() { poke(c.poke) }

// run begins compactions that had to wait.
func (c *compactions) run() {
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
func (c *compactions) putsOff() bool {
	if !c.rests() {
		return false
	}
	waits, next := c.db.GetWaitingCompaction()
	return !waits || next.Optional
}

// The rest of pebble.CompactionGrantHandle has nothing to do.

// Started implements pebble.CompactionGrantHandle.
func (c *compactions) Started() {}

// MeasureCPU implements pebble.CompactionGrantHandle.
func (c *compactions) MeasureCPU(pebble.CompactionGoroutineKind) {}

// CumulativeStats implements pebble.CompactionGrantHandle.
func (c *compactions) CumulativeStats(pebble.CompactionGrantHandleStats) {}

const (
	// compactionPause follows a compaction that could not read the tier. A longer pause would delay the compactions of local tables.
	compactionPause = 500 * time.Millisecond
	// failureMemory is for how long the tier counts as unreachable after such a failure. It covers the pause and a read that times out.
	failureMemory = 10 * time.Second
)

// compactionBackoff remembers that compactions could not read the tier. Pebble avoids the tables of a failed compaction for 30 seconds,
// but would retry those of level 0 at once.
type compactionBackoff struct {
	mu             sync.Mutex
	failed, outage time.Time // the last failure, and the last temporary failure
}

func (b *compactionBackoff) note(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch now := time.Now(); {
	case errors.Is(err, ErrUnreachable):
		b.failed, b.outage = now, now
	case errors.Is(err, tier.ErrMissing):
		b.failed = now
	}
}

func (b *compactionBackoff) pauses() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return time.Since(b.failed) < compactionPause
}

func (b *compactionBackoff) unreachable() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return time.Since(b.outage) < failureMemory
}

const (
	// restFactor is how many times as long as a compaction of tombstones the rest after it is, up to longestRest.
	restFactor  = 30
	longestRest = 10 * time.Second
)

// tombstoneRest limits the time that goes into compactions of tombstones. Pebble starts one for each new table that has many, and rewrites
// up to 40 times the size of that table. Under steady eviction, it would rewrite the whole expiry index after each flush.
type tombstoneRest struct{ until atomic.Pointer[time.Time] }

// note is for EventListener.CompactionEnd.
func (r *tombstoneRest) note(info pebble.CompactionInfo) {
	if info.Reason == "tombstone-density" {
		r.until.Store(new(time.Now().Add(min(restFactor*info.Duration, longestRest))))
	}
}

func (r *tombstoneRest) lasts() bool {
	until := r.until.Load()
	return until != nil && time.Now().Before(*until)
}
