package view

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/clock/timing"
)

// Each wait ends with its last event or at its own deadline, whatever timer an earlier wait has left.
func TestLatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		now := func() timing.Time { return timing.Time(time.Since(start)) }
		l := NewLatch()
		for _, c := range []struct{ doneAt, deadline timing.Time }{{10, 100}, {900, 200}, {210, 800}, {900, 300}, {310, 400}, {500, 600}, {900, 500}} {
			l.Expect()
			l.Arrive() // leaves a wake-up that must not end the wait
			l.Expect()
			l.Expect()
			go l.Arrive()
			timer := time.AfterFunc(time.Duration(c.doneAt-now()), l.Arrive)
			finished := l.Wait(c.deadline, now)
			if finished != (c.doneAt < c.deadline) || now() != min(c.doneAt, c.deadline) {
				t.Errorf("%+v: the wait returns %t at %d", c, finished, now())
			}
			if stopped := timer.Stop(); stopped {
				l.Cancel()
			}
		}
	})
}
