//go:build clockoffset

package node

import (
	"fmt"
	"os"
	"time"
)

// wallClock returns a clock that is wrong by CLOCK_OFFSET, a duration such as -3s. Only binaries for tests of wrong clocks
// include this file, because the clock of a single process cannot be shifted from outside.
func wallClock() func() time.Time {
	text := os.Getenv("CLOCK_OFFSET")
	if text == "" {
		return nil
	}
	offset, err := time.ParseDuration(text)
	if err != nil {
		fmt.Fprintf(os.Stderr, "CLOCK_OFFSET=%s: %v\n", text, err)
		os.Exit(2)
	}
	return func() time.Time { return time.Now().Add(offset) }
}
