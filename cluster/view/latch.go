package view

import (
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/clock/timing"
)

// Latch lets one goroutine wait for several events until a deadline, and wakes it once. It can be used again.
//
// Nearly every wait ends long before its deadline, and the next wait has a later deadline. So the timer keeps running between waits, and
// is set again only when it rings too early. The timer and the events share a channel, because a select costs far more than a receive.
type Latch struct {
	left    atomic.Int32
	wake    chan struct{} // capacity 1: left or ringsAt may have become 0
	timer   *time.Timer
	ringsAt atomic.Int64 // a timing.Time; 0: the timer is not set
}

// NewLatch returns a latch that expects no event.
func NewLatch() *Latch { return &Latch{wake: make(chan struct{}, 1)} }

// Expect adds an event. Either Arrive or Cancel must follow.
func (l *Latch) Expect() { l.left.Add(1) }

// Cancel removes an event that will not arrive.
func (l *Latch) Cancel() { l.left.Add(-1) }

// Arrive reports an event. It is the only method for other goroutines, and does not wait.
func (l *Latch) Arrive() {
	if left := l.left.Add(-1); left == 0 {
		l.poke()
	}
}

// Wait reports whether all events have arrived before the deadline. now reads the clock of the deadline.
func (l *Latch) Wait(deadline timing.Time, now func() timing.Time) bool {
	for l.left.Load() > 0 {
		if at := timing.Time(l.ringsAt.Load()); at == 0 || at > deadline {
			after := time.Duration(deadline - now())
			if after <= 0 {
				return false
			}
			l.setTimer(deadline, after)
		}
		<-l.wake
	}
	return true
}

func (l *Latch) setTimer(at timing.Time, after time.Duration) {
	l.ringsAt.Store(int64(at))
	if l.timer != nil {
		l.timer.Reset(after)
		return
	}
	l.timer = time.AfterFunc(after, func() {
		l.ringsAt.Store(0)
		l.poke()
	})
}

func (l *Latch) poke() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}
