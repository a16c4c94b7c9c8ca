//go:build !unix

package machine

import "time"

// CPUTime returns false: this system does not tell the CPU time of a process.
func CPUTime() (time.Duration, bool) { return 0, false }
