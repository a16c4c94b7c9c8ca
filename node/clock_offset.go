//go:build clockoffset

package node

import (
	"os"
	"sync/atomic"
	"time"
)

// clocks returns a wall clock that is wrong by the duration in the file CLOCK_OFFSET_FILE, such as -3s. A change of the file steps the clock.
// Only binaries for tests of wrong clocks include this file, because the clock of a single process cannot be shifted from outside.
func clocks() (wall func() time.Time, monotonic func() time.Duration) {
	const rereadAfter = 50 * time.Millisecond
	var offset, nextRead atomic.Int64
	file, start := os.Getenv("CLOCK_OFFSET_FILE"), time.Now()
	monotonic = func() time.Duration { return time.Since(start) }
	wall = func() time.Time {
		if now := monotonic(); int64(now) >= nextRead.Load() {
			nextRead.Store(int64(now + rereadAfter))
			text, _ := os.ReadFile(file) // while the file is being written, the last offset stays
			if d, err := time.ParseDuration(string(text)); err == nil {
				offset.Store(int64(d))
			}
		}
		return time.Now().Round(0).Add(time.Duration(offset.Load()))
	}
	return wall, monotonic
}
