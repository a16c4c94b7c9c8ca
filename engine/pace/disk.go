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
	// lastingQueue is how many more samples with a slow read under way for most of their time than without make a disk saturated.
	// A fast disk has shorter queues too.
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

	overdue overdueReads
	streak  int // from 0 to lastingQueue
}

// diskReading has counts since the start.
type diskReading struct {
	at          time.Time
	reads, slow int64
	overdue     time.Duration
}

// Watch runs a command's read that the page cache could not answer. pending reports whether the disk has not delivered the bytes yet.
// It is called by another goroutine while read runs. The duration of read itself would include its waits for a processor.
func (c *DiskCongestion) Watch(read func(), pending func() bool) {
	slow := c.watch(read, pending)
	c.reads.Add(1)
	if slow {
		c.slow.Add(1)
	}
}

// WatchBackground is Watch for a read that counts only for Saturated.
func (c *DiskCongestion) WatchBackground(read func(), pending func() bool) { c.watch(read, pending) }

func (c *DiskCongestion) watch(read func(), pending func() bool) (slow bool) {
	checked := make(chan bool, 1)
	check := time.AfterFunc(slowRead, func() {
		slow := pending()
		if slow {
			c.addOverdue(1)
		}
		checked <- slow
	})
	read()
	if slow = !check.Stop() && <-checked; slow {
		c.addOverdue(-1)
	}
	return slow
}

func (c *DiskCongestion) addOverdue(reads int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.overdue.add(reads)
}

// overdueReads measures the time in which any slow read is under way.
type overdueReads struct {
	count int
	since time.Time     // of the last call of add
	total time.Duration // up to then
}

func (o *overdueReads) add(reads int) {
	now := time.Now()
	if o.count > 0 {
		o.total += now.Sub(o.since)
	}
	o.count += reads
	o.since = now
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

// Saturated reports whether reads wait in the disk's queue now, and have done so for more than a moment.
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
	c.overdue.add(0)
	now := diskReading{at: time.Now(), reads: c.reads.Load(), slow: c.slow.Load(), overdue: c.overdue.total}
	reads, slow := now.reads-c.last.reads, now.slow-c.last.slow
	if samples := int(min(passed/sampleEvery, lastingQueue)); now.overdue-c.last.overdue > passed/2 {
		c.streak = min(c.streak+samples, lastingQueue)
	} else {
		c.streak = max(c.streak-samples, 0)
	}
	c.last = now
	weight := min(passed.Seconds()/queuedSpan.Seconds(), 1)
	c.queued *= 1 - weight
	switch {
	case slow > fewSlowReads && slow*slowOneIn > reads:
		c.yields = (1 + c.yields) / 2
		c.queued += weight
	case reads == 0: // no command needs the disk
		c.yields = max(c.yields-passed.Seconds(), 0)
	default:
		c.yields = max(c.yields-passed.Seconds()/diskRecovery.Seconds(), 0)
	}
}
