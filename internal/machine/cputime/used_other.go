//go:build !unix

package cputime

import "time"

// Used returns false: this system does not tell the CPU time of a process.
func Used() (time.Duration, bool) { return 0, false }
