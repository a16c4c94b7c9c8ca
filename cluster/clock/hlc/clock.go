package hlc

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

const (
	// Ahead is how far above the present the ceiling is set: after a crash the clock's readings begin that far ahead of the
	// others', so a node first waits for StartDelay.
	Ahead = 2 * time.Second
	// Low is how much room is left when the ceiling should be raised in the background, before anyone has to wait.
	Low = 1200 * time.Millisecond
	// Margin is the room that HasRoom asks for, which an operation needs before it takes a mutex.
	Margin = 100 * time.Millisecond
	// DefaultMaxDrift is the drift that is accepted unless Options say otherwise. A server's setting has a shorter default.
	DefaultMaxDrift = 5 * time.Second

	// step is the room above Latest when that is ahead of the present. A crash costs as much once more, so it is less than
	// the time in which a node can crash and start again.
	step = 3 * Margin

	// firstMemberTime is where a new member starts, in ms since 1970, so that its wall clock cannot move its peers. The reading 0 means none.
	firstMemberTime = 1
)

// Options are what a clock is made of. Raise and KeepMoving must be set.
type Options struct {
	// Now is the wall clock; nil for time.Now.
	Now func() time.Time
	// Monotonic is the time since any fixed instant, which no step of the wall clock changes; nil for the monotonic
	// reading that Now's results carry.
	Monotonic func() time.Duration

	// Ceiling is the greatest that Raise was ever called with, by this node in any life; 0 for none. A greater one does.
	Ceiling object.HLC
	// Raise makes a ceiling durable before it returns. It is called by MakeRoom only, once at a time.
	Raise func(object.HLC) error

	// Uptime tells for how long the machine is up; nil for MachineUptime.
	Uptime func() Uptime
	// Moving is what KeepMoving was last called with, by this node in any life; the zero value where that is not known.
	Moving MovingCeiling
	// KeepMoving keeps a moving ceiling where the death of the process does not take it back, before it returns. It is called
	// by MakeRoom only. While it fails, the clock relies on the fixed ceiling alone.
	KeepMoving func(MovingCeiling) error

	// MaxDrift is how far ahead of the present a peer's reading may be, in whole milliseconds; 0 for DefaultMaxDrift.
	MaxDrift time.Duration

	// Steering is nil for a clock that is never corrected. Its present is the wall clock, unless that falls behind the monotonic clock.
	Steering *Steering
}

// Clock is a hybrid logical clock. Its methods may be called at once from anywhere; only MakeRoom waits.
type Clock struct {
	raise     func(object.HLC) error
	now       func() time.Time
	monotonic func() time.Duration // nil: by what Now says
	maxDrift  int64                // ms

	start          time.Time
	startMonotonic time.Duration
	startPosition  int64 // of the present at the start
	steering       steering

	last    atomic.Uint64 // the latest reading issued or observed
	ceiling atomic.Uint64 // nothing at or above it is issued; 0: nothing at all, until MakeRoom

	uptime func() Uptime
	keep   func(MovingCeiling) error
	reach  atomic.Int64 // of the moving ceiling, as its Reach and Least
	least  int64        // fixed

	raising sync.Mutex // held while the ceilings are being made durable
	durable object.HLC // guarded by raising: the fixed ceiling
	kept    object.HLC // guarded by raising: no moving ceiling that may be on the disk goes with a higher fixed one
}

// New returns a clock that goes on where the ceilings say that the one before it may have got to. It has no room until the
// first MakeRoom.
func New(o Options) *Clock {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Uptime == nil {
		o.Uptime = MachineUptime
	}
	if o.MaxDrift <= 0 {
		o.MaxDrift = DefaultMaxDrift
	}
	c := &Clock{raise: o.Raise, now: o.Now, monotonic: o.Monotonic, maxDrift: o.MaxDrift.Milliseconds(), uptime: o.Uptime, keep: o.KeepMoving}
	c.start = o.Now()
	if o.Monotonic != nil {
		c.startMonotonic = o.Monotonic()
	}
	c.steering.Steering, c.steering.tolerance = o.Steering, min(maxTolerance, c.maxDrift/2)
	first := course{confirmed: o.Steering == nil || o.Steering.Alone()}
	last, present := o.Ceiling, positionOf(o.Ceiling.Add(-Ahead.Milliseconds()))
	if o.Ceiling == 0 {
		present = firstMemberTime
		if first.confirmed {
			present = min(c.start.UnixMilli(), object.LastEraTime)
		}
	}
	c.reach.Store(slack)
	if then, reached, ok := o.Moving.at(o.Uptime(), o.Ceiling); ok {
		last, present = min(last, reached), min(present, then)
		if o.Steering != nil {
			present = max(then, positionOf(last.Add(-Ahead.Milliseconds())))
			skew := timeAt(present) - c.start.UnixMilli()
			first.confirmed = first.confirmed || o.Moving.Confirmed && c.Agree(present, then) && max(skew, -skew) <= c.MaxSkew()
		}
	}
	c.steering.course.Store(&first)
	c.startPosition = positionOf(c.physical(&first, c.start.UnixMilli(), present))
	c.least = positionOf(last) + counted
	c.durable, c.kept = o.Ceiling, o.Moving.Ceiling
	c.last.Store(uint64(last))
	return c
}

// StartDelay returns how long a node should wait after New. A crash can leave the readings up to Ahead in the future, and their time
// stands still until then.
func (c *Clock) StartDelay() time.Duration {
	t := c.Times()
	if now := max(t.Present, t.Wall); !c.Agree(t.Read, now) {
		return min(durationOf(max(t.Read-now, 0)), Ahead)
	}
	return 0
}

// elapsed is the time since the start, which no step of the wall clock changes.
func (c *Clock) elapsed() time.Duration {
	if c.monotonic != nil {
		return c.monotonic() - c.startMonotonic
	}
	return c.now().Sub(c.start)
}

// readTime returns the wall clock in ms since the Unix epoch, and the result of steady.
func (c *Clock) readTime() (wall, steady int64) {
	t := c.now()
	elapsed := t.Sub(c.start)
	if c.monotonic != nil {
		elapsed = c.monotonic() - c.startMonotonic
	}
	return t.UnixMilli(), c.startPosition + elapsed.Milliseconds()
}

// Physical returns the present as the first reading of its millisecond. The present runs with the monotonic clock, and Options.Steering
// decides which steps of the wall clock it follows. It may go back.
func (c *Clock) Physical() object.HLC {
	s := &c.steering
	wall, steady := c.readTime()
	k := s.course.Load()
	if !c.Agree(wall, timeAt(steady+k.shift)) && s.Steering != nil && s.Alone() {
		c.Steer(func(t Times) (Target, bool) { return Target{Time: t.Wall, Confirmed: true, Lead: maxLead}, true })
		k = s.course.Load()
	}
	present := c.physical(k, wall, steady)
	if c.above(positionOf(present), steady) {
		c.ceiling.Store(0)
	}
	return present
}

// raiseLatest makes Latest at least h.
func (c *Clock) raiseLatest(h object.HLC) {
	for last := c.last.Load(); uint64(h) > last && !c.last.CompareAndSwap(last, uint64(h)); {
		last = c.last.Load()
	}
}

// HasTime reports whether the clock has left the time at which a new member starts. Until then, every peer seems to be ahead.
func (c *Clock) HasTime() bool {
	return c.Confirmed() || c.Physical().UnixMilli() > firstMemberTime+(24*time.Hour).Milliseconds()
}

// Latest returns the latest reading issued or observed. A clean stop leaves a ceiling above it.
func (c *Clock) Latest() object.HLC { return object.HLC(c.last.Load()) }

// MaxDrift returns how far ahead of the present a peer's reading may be, in ms.
func (c *Clock) MaxDrift() int64 { return c.maxDrift }

// Read returns the present without issuing a reading: never behind any that was issued or observed.
func (c *Clock) Read() object.HLC { return max(c.Physical(), c.Latest()) }

// Tick issues n consecutive readings above all before them and returns the first, given the present; false when the ceiling
// is in the way and MakeRoom is needed. REQUIRES: n > 0.
func (c *Clock) Tick(present object.HLC, n int) (object.HLC, bool) {
	for {
		last, ceiling := c.last.Load(), c.ceiling.Load()
		if last >= ceiling {
			return 0, false // as after the start, or when a peer's reading went beyond the ceiling
		}
		first := max(uint64(present), last+1)
		next := object.HLC(first)
		if h := next; h.EraID().Narrow() {
			if h+object.HLC(n-1) > h.EndOfMilli() { // the commands of a transaction should all see one time
				h = (h - 1).Add(1)
			}
			fits := c.fitsNarrow(present, next, h+object.HLC(n))
			if !fits {
				return 0, false
			}
			first = uint64(h)
		}
		if first >= ceiling || ceiling-first <= uint64(n) {
			return 0, false
		}
		if c.last.CompareAndSwap(last, first+uint64(n)-1) {
			if next.EraID().Narrow() {
				c.count(next, object.HLC(first+uint64(n)))
			}
			return object.HLC(first), true
		}
	}
}

// Skip is Tick for readings that stamp no row, so no ceiling is in their way. A clock may return them again after a crash.
func (c *Clock) Skip(present object.HLC, n int) object.HLC {
	for {
		last := c.last.Load()
		first := max(uint64(present), last+1)
		taken := c.last.CompareAndSwap(last, first+uint64(n)-1)
		if taken {
			return object.HLC(first)
		}
	}
}

// HasRoom reports whether readings can be issued for a while from present on.
func (c *Clock) HasRoom(present object.HLC) bool {
	return c.room(max(present, c.Latest()), Margin)
}

// room reports whether the ceiling is more than need above from.
func (c *Clock) room(from object.HLC, need time.Duration) bool {
	ceiling := object.HLC(c.ceiling.Load())
	return ceiling > from && ceiling-from > from.PerMilli()*object.HLC(need.Milliseconds())
}

// MakeRoom raises the ceilings unless the fixed one is more than low above the present and more than Margin above Latest already, and
// the moving one above both. It waits for the disk: never under a mutex. After an error there is no more room than before.
// REQUIRES: low < Ahead.
func (c *Clock) MakeRoom(low time.Duration) error {
	c.raising.Lock()
	defer c.raising.Unlock()
	for {
		present, last := c.Physical(), c.Latest()
		if c.room(present, low) && c.room(last, Margin) {
			return nil
		}
		// Latest ahead of the present (after a crash, or because of a peer) moves with what is issued, not with the time, so it
		// needs little room; and has little, for it is how much further ahead the next crash can take the clock.
		ceiling := max(present.Add(Ahead.Milliseconds()), last.Add(step.Milliseconds()), c.durable)
		if ceiling.Sub(last) <= Margin.Milliseconds() {
			return errEnd
		}
		reach, err := c.keepMoving(max(present, last), ceiling) // first: below a fixed one that it does not know it is void
		c.kept = max(c.kept, ceiling)
		if err != nil { // as on a disk without space, where the fixed ceiling can still be overwritten
			ceiling, reach = c.kept+1, suspended
		}
		if ceiling > c.durable {
			if err := c.raise(ceiling); err != nil {
				return fmt.Errorf("raise the clock's ceiling: %w", err)
			}
			c.durable = ceiling
		}
		c.reach.Store(reach)
		c.ceiling.Store(uint64(ceiling))
		if !c.beyond(max(c.Physical(), c.Latest())) {
			return nil
		}
		c.ceiling.Store(0) // a peer, or a step of the wall clock, has taken the clock further meanwhile
	}
}

var errEnd = errors.New("the clock is at the end of its range")
