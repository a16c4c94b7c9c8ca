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
	bytes atomic.Int64              // written since the last delay began
	until atomic.Pointer[time.Time] // nil: no delay
}

// Add counts a write that has used the reserve.
func (t *Deletes) Add(size, reserve int64, now time.Time) {
	if t.bytes.Add(size) >= reserve/shares {
		until := now.Add(Longest)
		t.bytes.Store(0)
		t.until.Store(&until)
	}
}

// Delays reports whether a delay is in force.
func (t *Deletes) Delays(now time.Time) bool {
	until := t.until.Load()
	return until != nil && now.Before(*until)
}
