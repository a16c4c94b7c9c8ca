package machine

import (
	"sync/atomic"
	"time"
)

// A DeleteThrottle delays deletes on a full disk. The store decides when they wait, and the server lets the commands wait.

const (
	// shares: deletes are delayed each time that they have used this fraction of the reserve.
	shares = 16
	// LongestDeleteDelay bounds a delay, because some deletes free no space.
	LongestDeleteDelay = 5 * time.Second
)

// DeleteThrottle gives flushes and compactions the time to free what deletes have written on a full disk.
// EXPIRE rewrites the whole row, so a burst would use up the reserve first.
type DeleteThrottle struct {
	bytes atomic.Int64 // written since the last delay began
	delay DeleteDelay
}

// Add counts a write that has used the reserve.
func (t *DeleteThrottle) Add(size, reserve int64) {
	if t.bytes.Add(size) >= reserve/shares {
		t.bytes.Store(0)
		t.delay.Set(LongestDeleteDelay)
	}
}

// Delays reports whether a delay is in force.
func (t *DeleteThrottle) Delays() bool { return t.delay.Active() }

// DeleteDelay is a period during which deletes wait. The zero value is not active.
type DeleteDelay struct {
	until atomic.Pointer[time.Time]
}

// Set makes the delay end after length, counted from now.
func (d *DeleteDelay) Set(length time.Duration) {
	until := time.Now().Add(length)
	d.until.Store(&until)
}

// Active reports whether the delay has not ended.
func (d *DeleteDelay) Active() bool {
	until := d.until.Load()
	if until == nil {
		return false
	}
	if time.Now().Before(*until) {
		return true
	}
	d.until.CompareAndSwap(until, nil) // later calls need not read the clock
	return false
}
