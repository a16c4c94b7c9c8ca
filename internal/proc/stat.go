package proc

import "time"

// clockTick is USER_HZ, the unit of the times in /proc/PID/stat: 100 a second
// on every Linux platform that Go runs on.
const clockTick = 10 * time.Millisecond

// CPUTimes is the CPU time of a process.
type CPUTimes struct {
	User, System time.Duration // to 10 ms
	Total        time.Duration // to the nanosecond where the kernel says so
}

// Sub returns c minus b.
func (c CPUTimes) Sub(b CPUTimes) CPUTimes {
	return CPUTimes{User: c.User - b.User, System: c.System - b.System, Total: c.Total - b.Total}
}

// Usage is the memory of a process and its traffic with the disk, in bytes.
type Usage struct {
	RSS, PeakRSS  int64
	Read, Written int64 // since the start; reads that the page cache served do not count
}
