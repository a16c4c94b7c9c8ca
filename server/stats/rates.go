package stats

import (
	"sync"
	"time"
)

// Rates computes figures per second from running totals, over the last interval.
type Rates struct {
	mu      sync.Mutex
	at      int64 // time of the last sample
	last    Totals
	current PerSecond
}

// Totals are running counts since the start.
type Totals struct{ Commands, BytesIn, BytesOut int64 }

// PerSecond are figures per second.
type PerSecond struct{ Commands, BytesIn, BytesOut float64 }

// Sample takes the totals at time now, in nanoseconds.
func (r *Rates) Sample(now int64, t Totals) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if d := now - r.at; d > 0 {
		perSecond := float64(time.Second) / float64(d)
		// A counter that was reset meanwhile must not give a negative rate.
		r.current = PerSecond{
			Commands: float64(max(t.Commands-r.last.Commands, 0)) * perSecond,
			BytesIn:  float64(max(t.BytesIn-r.last.BytesIn, 0)) * perSecond,
			BytesOut: float64(max(t.BytesOut-r.last.BytesOut, 0)) * perSecond,
		}
	}
	r.at, r.last = now, t
}

// Figures returns the rates between the last two samples.
func (r *Rates) Figures() PerSecond {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.current
}
