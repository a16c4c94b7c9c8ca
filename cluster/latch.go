package cluster

import (
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
)

// latch lets one goroutine wait for several events until a deadline, and wakes it once. It can be used again.
//
// Nearly every wait ends long before its deadline, and the next wait has a later deadline. So the timer keeps running between waits, and
// is set again only when it rings too early. The timer and the events share a channel, because a select costs far more than a receive.
type latch struct {
	left    atomic.Int32
	wake    chan struct{} // capacity 1: left or ringsAt may have become 0
	timer   *time.Timer
	ringsAt atomic.Int64 // a dynamo.Time; 0: the timer is not set
}

func newLatch() *latch { return &latch{wake: make(chan struct{}, 1)} }

// expect adds an event. Either arrive or cancel must follow.
func (l *latch) expect() { l.left.Add(1) }

// cancel removes an event that will not arrive.
func (l *latch) cancel() { l.left.Add(-1) }

// arrive reports an event. It is the only method for other goroutines, and does not wait.
func (l *latch) arrive() {
	if left := l.left.Add(-1); left == 0 {
		poke(l.wake)
	}
}

// wait reports whether all events have arrived before the deadline. now reads the clock of the deadline.
func (l *latch) wait(deadline dynamo.Time, now func() dynamo.Time) bool {
	for l.left.Load() > 0 {
		if at := dynamo.Time(l.ringsAt.Load()); at == 0 || at > deadline {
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

func (l *latch) setTimer(at dynamo.Time, after time.Duration) {
	l.ringsAt.Store(int64(at))
	if l.timer != nil {
		l.timer.Reset(after)
		return
	}
	l.timer = time.AfterFunc(after, func() {
		l.ringsAt.Store(0)
		poke(l.wake)
	})
}
