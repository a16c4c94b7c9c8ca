package pace

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Commands wait for the disk if more than one in slowOneIn of their reads takes slowRead. A disk below its limit answers within about
	// a millisecond, and a cloud volume at its limit makes reads queue for many times as long.
	slowRead  = 5 * time.Millisecond
	slowOneIn = 50
	// fewSlowReads in a sample may be chance.
	fewSlowReads = 2
	// lastingQueue is how many more samples with a queue than without make a disk saturated. A fast disk has shorter queues too.
	lastingQueue = 3
	// diskRecovery is long, because each return to the disk's limit delays commands again.
	diskRecovery = time.Minute
	// queuedSpan is about how far back DiskCongestion.Queued looks.
	queuedSpan = 30 * time.Second
)

// DiskCongestion finds out from the reads of commands whether they wait for the disk's queue. So it needs no figure for the disk's speed.
// Its methods may be called concurrently. The zero value has seen no reads.
type DiskCongestion struct {
	reads, slow atomic.Int64

	mu     sync.Mutex
	last   diskReading
	yields float64 // 1 less the duty
	queued float64 // see Queued
	streak int     // from 0 to lastingQueue
}

// diskReading has counts since the start.
type diskReading struct {
	at          time.Time
	reads, slow int64
}

// Watch runs a command's read that the page cache could not answer. pending reports whether the disk has not delivered the bytes yet.
// It is called by another goroutine while read runs. The duration of read itself would include its waits for a processor.
func (c *DiskCongestion) Watch(read func(), pending func() bool) {
	slow := make(chan bool, 1)
	check := time.AfterFunc(slowRead, func() { slow <- pending() })
	read()
	c.reads.Add(1)
	if !check.Stop() && <-slow {
		c.slow.Add(1)
	}
}

// Duty returns the share of the time, from 0 to 1, for which a worker may use the disk without delaying commands.
func (c *DiskCongestion) Duty() float64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sampleLocked()
	return 1 - c.yields
}

// Queued returns the share of the recent time, from 0 to 1, in which commands have waited for the disk's queue.
func (c *DiskCongestion) Queued() float64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sampleLocked()
	return c.queued
}

// Saturated reports whether commands wait for the disk's queue now, and have done so for more than a moment.
func (c *DiskCongestion) Saturated() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sampleLocked()
	return c.streak == lastingQueue
}

func (c *DiskCongestion) sampleLocked() {
	passed := time.Since(c.last.at)
	if passed < sampleEvery {
		return
	}
	now := diskReading{at: time.Now(), reads: c.reads.Load(), slow: c.slow.Load()}
	reads, slow := now.reads-c.last.reads, now.slow-c.last.slow
	c.last = now
	weight := min(passed.Seconds()/queuedSpan.Seconds(), 1)
	c.queued *= 1 - weight
	streak := c.streak
	c.streak = max(streak-1, 0)
	switch {
	case slow > fewSlowReads && slow*slowOneIn > reads:
		c.streak = min(streak+1, lastingQueue)
		c.yields = (1 + c.yields) / 2
		c.queued += weight
	case reads == 0: // no command needs the disk
		c.yields = max(c.yields-passed.Seconds(), 0)
	default:
		c.yields = max(c.yields-passed.Seconds()/diskRecovery.Seconds(), 0)
	}
}
