package view

import (
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/clock/timing"
)

// Standstill notices that the process did not run for a while, because it was stopped or its machine was paused. The other nodes
// find a silent node dead after 700 ms and take over as primaries. This node must take that into account before it does anything
// else.
type Standstill struct {
	ticked atomic.Int64  // when the ticker last ran, a timing.Time; 0: it does not run
	ended  atomic.Int64  // when the last standstill was noticed, a timing.Time; 0: there was none
	count  atomic.Uint32 // standstills so far
	mu     sync.Mutex    // held while one is counted
}

// stoodStill is less than the time after which other nodes find this one dead.
const stoodStill = 500 * timing.Millisecond

// over reports whether the ticker is overdue by more than stoodStill.
func (s *Standstill) over(now timing.Time) bool {
	last := timing.Time(s.ticked.Load())
	return last != 0 && now-last > stoodStill
}

// backlogTime is how long after a standstill the node may still be reading what clients sent during it.
const backlogTime = 2000 * timing.Millisecond

// Recent reports whether the node has just come out of a standstill. A standalone node does not notice one.
func (s *Standstill) Recent(now timing.Time) bool {
	if s.over(now) { // before ended is read: Check sets the two in the opposite order
		return true
	}
	ended := timing.Time(s.ended.Load())
	return ended != 0 && now-ended < backlogTime
}

// Check must be called with the time before anything else is done at that time. After a standstill each partition
// loses the permission to write before its next step, and asks for it again.
func (s *Standstill) Check(now timing.Time) {
	if !s.over(now) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.over(now) {
		return // another goroutine has done it
	}
	s.count.Add(1)
	s.ended.Store(int64(now))
	s.ticked.Store(int64(now))
}

// Count returns the number of standstills so far. A partition compares it before each step.
func (s *Standstill) Count() uint32 { return s.count.Load() }
