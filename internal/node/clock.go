//go:build !clockoffset

package node

import "time"

// wallClock returns the clock that stamps are made of; nil stands for time.Now.
func wallClock() func() time.Time { return nil }
