package engine

import (
	"sync/atomic"
	"time"
)

const (
	// throttleShares: deletes are delayed each time that they have used this fraction of the reserve.
	throttleShares = 16
	// longestThrottle bounds a delay, because some deletes free no space.
	longestThrottle = 5 * time.Second
)

// deleteThrottle gives flushes and compactions the time to free what deletes have written on a full disk.
// EXPIRE rewrites the whole row, so a burst would use up the reserve first.
type deleteThrottle struct {
	bytes atomic.Int64              // written since the last delay began
	until atomic.Pointer[time.Time] // nil: no delay
}

// add counts a write that has used the reserve.
func (t *deleteThrottle) add(size, reserve int64, now time.Time) {
	if t.bytes.Add(size) >= reserve/throttleShares {
		until := now.Add(longestThrottle)
		t.bytes.Store(0)
		t.until.Store(&until)
	}
}

// delays reports whether a delay is in force.
func (t *deleteThrottle) delays(now time.Time) bool {
	until := t.until.Load()
	return until != nil && now.Before(*until)
}
