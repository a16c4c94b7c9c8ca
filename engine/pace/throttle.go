package pace

import (
	"runtime/metrics"
	"sync"
	"time"
)

const (
	sampleEvery = 100 * time.Millisecond
	// Commands wait if more than one in lateOneIn of the goroutines that became ready had to wait for lateAfter.
	lateAfter = time.Millisecond
	lateOneIn = 200
	// fewOperations in a second are no traffic that is worth a rest.
	fewOperations = 500
	// The duty halves with each sample in which commands wait, and otherwise recovers within recovery.
	recovery = 5 * time.Second
	// longestStep is how much of a turn counts as work. The rest was probably a wait for the disk or the network.
	longestStep = 4 * time.Millisecond
)

// Congestion finds out from Go's scheduler whether commands wait for a processor. Turns alone cannot: a processor that seems idle may
// be in use by another process, or beyond a container's CPU limit. Its methods may be called concurrently.
type Congestion struct {
	operations func() int64

	mu   sync.Mutex
	last reading
	duty float64
}

// reading has counts since the start.
type reading struct {
	at          time.Time
	operations  int64
	ready, late uint64
}

// NewCongestion returns a Congestion. operations counts the reads and writes of commands.
func NewCongestion(operations func() int64) *Congestion {
	return &Congestion{operations: operations, last: reading{at: time.Now()}, duty: 1}
}

// Duty returns the share of the time, from 0 to 1, for which a worker may run without delaying commands.
func (c *Congestion) Duty() float64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.last.at) >= sampleEvery {
		now := c.read()
		c.duty, c.last = nextDuty(c.duty, c.last, now), now
	}
	return c.duty
}

func (c *Congestion) read() reading {
	r := reading{at: time.Now(), operations: c.operations()}
	sample := []metrics.Sample{{Name: "/sched/latencies:seconds"}}
	metrics.Read(sample)
	waits := sample[0].Value.Float64Histogram()
	for i, n := range waits.Counts {
		r.ready += n
		if waits.Buckets[i] >= lateAfter.Seconds() {
			r.late += n
		}
	}
	return r
}

func nextDuty(duty float64, before, now reading) float64 {
	passed := now.at.Sub(before.at).Seconds()
	switch {
	case float64(now.operations-before.operations) < fewOperations*passed:
		return 1
	case (now.late-before.late)*lateOneIn > now.ready-before.ready:
		return duty / 2
	}
	return min(duty+passed/recovery.Seconds(), 1)
}

// Throttle makes a kind of workers rest between their turns while commands wait.
type Throttle struct {
	// Duty returns the share of the time for which the workers may run now, above 0 and up to 1.
	Duty func() float64
	// Team makes the duty a limit for all workers together. With nil, each worker has the whole duty.
	Team *Team
}

// rest returns the pause after a turn.
func (t *Throttle) rest(worked time.Duration) time.Duration {
	duty, worked := t.Duty(), min(worked, longestStep)
	rest := time.Duration(float64(worked) * (1 - duty) / duty)
	if t.Team != nil && duty < 1 {
		return max(rest, t.Team.charge(worked, duty))
	}
	return rest
}

// Team is workers that share some processors. Its methods may be called concurrently.
type Team struct {
	processors float64

	mu   sync.Mutex
	paid time.Time // when the rests for all turns so far are over
}

// NewTeam returns a Team whose duty is a share of so many processors.
func NewTeam(processors int) *Team { return &Team{processors: float64(max(processors, 1))} }

// charge counts a turn that has just ended, and returns the pause after it.
func (t *Team) charge(worked time.Duration, duty float64) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	if began := now.Add(-worked); t.paid.Before(began) {
		t.paid = began
	}
	t.paid = t.paid.Add(time.Duration(float64(worked) / duty / t.processors))
	return t.paid.Sub(now)
}
