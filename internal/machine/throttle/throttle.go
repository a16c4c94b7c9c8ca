package throttle

import (
	"sync/atomic"
	"time"
)

const (
	// shares: deletes are delayed each time that they have used this fraction of the reserve.
	shares = 16
	// Longest bounds a delay, because some deletes free no space.
	Longest = 5 * time.Second
)

// Deletes gives flushes and compactions the time to free what deletes have written on a full disk.
// EXPIRE rewrites the whole row, so a burst would use up the reserve first.
type Deletes struct {
	bytes atomic.Int64 // written since the last delay began
	delay Delay
}

// Add counts a write that has used the reserve.
func (t *Deletes) Add(size, reserve int64) {
	if t.bytes.Add(size) >= reserve/shares {
		t.bytes.Store(0)
		t.delay.Set(Longest)
	}
}

// Delays reports whether a delay is in force.
func (t *Deletes) Delays() bool { return t.delay.Active() }

// Delay is a period during which deletes wait. The zero value is not active.
type Delay struct {
	until atomic.Pointer[time.Time]
}

// Set makes the delay end after length, counted from now.
func (d *Delay) Set(length time.Duration) {
	until := time.Now().Add(length)
	d.until.Store(&until)
}

// Active reports whether the delay has not ended.
func (d *Delay) Active() bool {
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
