package cluster

import (
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
)

// alarm ends waits at their deadlines. Nearly every wait ends long before its deadline, and the next wait has a later one. So the timer
// keeps running between waits, and is set again only when it rings too early.
type alarm struct {
	timer *time.Timer
	rings chan struct{}
	at    dynamo.Time // when the timer rings; 0: it is not set
}

// wait reports whether done has delivered before the deadline. now reads the clock of the deadline.
func (a *alarm) wait(done <-chan struct{}, deadline dynamo.Time, now func() dynamo.Time) bool {
	for {
		select {
		case <-done:
			return true
		default:
		}
		if a.at == 0 || a.at > deadline {
			left := time.Duration(deadline - now())
			if left <= 0 {
				return false
			}
			a.set(deadline, left)
		}
		select {
		case <-done:
			return true
		case <-a.rings:
			a.at = 0
		}
	}
}

func (a *alarm) set(at dynamo.Time, after time.Duration) {
	a.at = at
	if a.timer != nil {
		a.timer.Reset(after)
		return
	}
	rings := make(chan struct{}, 1) // the timer must not keep the alarm's owner alive
	a.rings, a.timer = rings, time.AfterFunc(after, func() { poke(rings) })
}
