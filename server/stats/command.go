package stats

import "sync/atomic"

// Command counts the calls of one command. All connections share the counters, so a batch adds a run of equal commands at once.
// With 16 commands in a pipeline that costs a few nanoseconds each.
type Command struct {
	Calls    atomic.Int64
	Failed   atomic.Int64 // ran and replied with an error
	Rejected atomic.Int64 // refused before it ran
	Nanos    atomic.Int64
	// Latency counts how long clients waited inside the server. The commands of a pipeline share one time: from the read that
	// brought them until their replies may be written.
	Latency Histogram
}

// Add counts n calls. Together they took nanos, and the client of each waited for the time wait.
func (c *Command) Add(n, failed, nanos, wait int64) {
	c.Count(n, failed, nanos)
	c.Latency.Add(n, wait)
}

// Count is Add without the histogram.
func (c *Command) Count(n, failed, nanos int64) {
	c.Calls.Add(n)
	c.Nanos.Add(nanos)
	if failed != 0 {
		c.Failed.Add(failed)
	}
}

// Reset clears all counters.
func (c *Command) Reset() {
	c.Calls.Store(0)
	c.Failed.Store(0)
	c.Rejected.Store(0)
	c.Nanos.Store(0)
	c.Latency.Reset()
}
