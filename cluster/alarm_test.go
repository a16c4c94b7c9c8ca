package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
)

// Each wait ends at its own deadline, whatever timer an earlier wait has left.
func TestAlarm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		now := func() dynamo.Time { return dynamo.Time(time.Since(start)) }
		var a alarm
		for _, c := range []struct{ doneAt, deadline dynamo.Time }{{10, 100}, {900, 200}, {210, 800}, {900, 300}, {310, 400}, {500, 600}, {900, 500}} {
			done := make(chan struct{})
			timer := time.AfterFunc(time.Duration(c.doneAt-now()), func() { close(done) })
			finished := a.wait(done, c.deadline, now)
			if finished != (c.doneAt < c.deadline) || now() != min(c.doneAt, c.deadline) {
				t.Errorf("%+v: the wait returns %t at %d", c, finished, now())
			}
			timer.Stop()
		}
	})
}
