package hlc

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/engine/object"
)

const (
	// maxTolerance is by how many ms two clocks may differ and still agree.
	maxTolerance = 250
	// maxLead is by how many ms the present may go back within an era. The readings then count on until the time has caught up.
	maxLead = 5000

	// A wall clock before firstSetTime (2020) was never set. After lastSetTime (2100) it is too near the end of an era.
	firstSetTime = 1_577_836_800_000
	lastSetTime  = 4_102_444_800_000

	// After freeEras, each era that a process begins doubles the time for which it holds back steps forward.
	freeEras  = 3
	firstHold = time.Second
	maxHold   = 24 * time.Hour
)

// Steering lets a clock's time be corrected. The functions must not block or use the clock. See docs/design/clock.md.
type Steering struct {
	// Alone reports whether the node has no peers. The clock then follows its wall clock by itself, and otherwise waits for Set.
	Alone func() bool
	// MayBeginEra reports whether all peers know eras.
	MayBeginEra func() bool
}

// steering is the state of a clock's corrections.
type steering struct {
	*Steering              // nil: there are none
	tolerance int64        // ms
	shift     atomic.Int64 // of the present against Clock.steady, in the unit of HLC.Millis
	refusals  atomic.Uint64
	lead      atomic.Int64 // see Clock.Lead

	mu        sync.Mutex // held while shift changes
	erasBegun int
	holdUntil time.Duration // by Clock.elapsed
}

// Times are a clock's times at one instant, in ms since the Unix epoch.
type Times struct {
	Wall    int64
	Present int64 // runs with the monotonic clock
	Read    int64 // the time of Clock.Read
	Era     object.Era
	Shift   int64 // the sum of all corrections of Present
	Lead    int64 // see Clock.Lead
}

// WallAhead returns by how many ms the wall clock is ahead of the cluster's time.
func (t Times) WallAhead() int64 {
	if t.Lead > 0 {
		return t.Wall - (t.Read - t.Lead)
	}
	return t.Wall - t.Present
}

// Times returns the clock's times. Unlike Physical, it never corrects the present.
func (c *Clock) Times() Times {
	wall, steady := c.readTime()
	present := object.HLCOf(steady + c.steering.shift.Load())
	read := max(c.nearWall(present, wall), c.Latest())
	shift := present.UnixMilli() - object.HLCOf(steady).UnixMilli()
	return Times{Wall: wall, Present: present.UnixMilli(), Read: read.UnixMilli(), Era: read.Era(), Shift: shift, Lead: c.Lead()}
}

// nearWall returns the wall clock if it is a little ahead of the present, and otherwise the present.
func (c *Clock) nearWall(present object.HLC, wall int64) object.HLC {
	if lead := wall - present.UnixMilli(); lead > 0 && (lead <= c.steering.tolerance || c.steering.Steering == nil) {
		return object.HLCOf(present.Millis() + lead)
	}
	return present
}

// Agree reports whether two times in ms are close enough to need no correction.
func (c *Clock) Agree(a, b int64) bool { return max(a-b, b-a) <= c.steering.tolerance }

// AgreeFirmly is Agree with a margin for rounding. Two running clocks are rounded separately, so their difference varies by 1 ms.
// A present that was left at the tolerance would follow the wall clock for only a part of each millisecond.
func (c *Clock) AgreeFirmly(a, b int64) bool {
	return c.Agree(a, b) && max(a-b, b-a) <= max(c.steering.tolerance-1, 1)
}

// Refusals returns how many readings the clock has refused.
func (c *Clock) Refusals() uint64 { return c.steering.refusals.Load() }

// Lead returns by how many ms Set must still take the time back, once Steering.MayBeginEra allows that. It is normally 0.
func (c *Clock) Lead() int64 { return c.steering.lead.Load() }

// Set moves the present to the time that to returns, in at least the given era. to must not block. Set returns false if to does, or if the
// clock cannot go there now. REQUIRES: Options.Steering.
func (c *Clock) Set(era object.Era, to func(Times) (ms int64, ok bool)) bool {
	s := &c.steering
	s.mu.Lock()
	defer s.mu.Unlock()
	t := c.Times()
	target, ok := to(t)
	if !ok {
		return false
	}
	if c.Agree(target, t.Wall) {
		if target = t.Wall; target-t.Present > maxLead && c.elapsed() < s.holdUntil {
			return false
		}
	}
	var lead int64
	defer func() { s.lead.Store(lead) }() // only after the move
	era = max(era, t.Era)
	switch {
	case target > lastSetTime:
		return false
	case era == t.Era && t.Read-target > maxLead:
		if era == object.LastEra || target < firstSetTime {
			return false
		}
		if !s.Alone() && !s.MayBeginEra() {
			lead = t.Read - target
			return false
		}
		era++
		if s.erasBegun++; s.erasBegun > freeEras {
			s.holdUntil = c.elapsed() + min(firstHold<<min(s.erasBegun-freeEras-1, 20), maxHold)
		}
	case era == t.Era && c.AgreeFirmly(target, t.Present):
		return true
	}
	c.moveLocked(t, era, target)
	return true
}

// moveLocked moves the present from the times t to a target.
func (c *Clock) moveLocked(t Times, era object.Era, target int64) {
	c.raiseLatest(t.Era.At(t.Read)) // Read must not go back
	c.steering.shift.Add(era.At(target).Millis() - t.Era.At(t.Present).Millis())
	c.ceiling.Store(0) // the moving ceiling must follow
	if era > t.Era {
		c.raiseLatest(era.At(target)) // callers may hold a present of the old era
	}
}

// follows reports whether the clock may follow a peer's reading that is far above its present. With move, it then moves its present.
func (c *Clock) follows(remote object.HLC, move bool) bool {
	s := &c.steering
	if s.Steering == nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	t, at := c.Times(), remote.UnixMilli()
	target := t.Present
	switch {
	case remote.Era() < t.Era, remote.Era() == t.Era && at-t.Present <= c.maxDrift:
		return true // the present has moved since the caller read it
	case at-t.Wall <= c.maxDrift && t.Wall-at <= s.tolerance:
		target = t.Wall // the peer confirms this node's wall clock
	case at-t.Present > c.maxDrift || t.Present-at > maxLead:
		s.refusals.Add(1)
		return false
	}
	if move {
		c.moveLocked(t, remote.Era(), target)
	}
	return true
}
