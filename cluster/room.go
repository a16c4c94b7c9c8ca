package cluster

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/hlc"
	"github.com/rondokv/rondo/engine/object"
)

// room lets operations with a deadline wait for the clock's ceiling, which another goroutine raises. So they do not wait for the
// disk themselves.
type room struct {
	want chan struct{} // an operation waits
	next atomic.Pointer[roomAttempt]
}

// roomAttempt is one try to raise the ceiling.
type roomAttempt struct {
	done chan struct{}
	err  error // set before done is closed
}

func (r *room) init() {
	r.want = make(chan struct{}, 1)
	r.next.Store(&roomAttempt{done: make(chan struct{})})
}

// attempted gives all waiting operations the result of an attempt.
func (r *room) attempted(err error) {
	attempt := r.next.Swap(&roomAttempt{done: make(chan struct{})})
	attempt.err = err
	close(attempt.done)
}

// awaitRoom waits until the clock has room, or until the deadline. Then it returns ErrClockCeiling, which says that nothing was
// done.
func (n *Node) awaitRoom(until dynamo.Time) error {
	timer := time.NewTimer(time.Duration(until - n.Time()))
	defer timer.Stop()
	for {
		attempt := n.room.next.Load() // before the check below, so that no attempt is missed
		if n.clock.HasRoom(n.clock.Physical()) {
			return nil
		}
		poke(n.room.want)
		select {
		case <-attempt.done:
			if attempt.err != nil {
				return attempt.err
			}
		case <-timer.C:
			return dynamo.ErrClockCeiling
		}
	}
}

// keepCeiling raises the clock's ceiling in time while stamps are being issued, and at once when an operation waits for it.
func (n *Node) keepCeiling(ctx context.Context) {
	tick := time.NewTicker(hlc.Low / 4)
	defer tick.Stop()
	var seen object.HLC
	for {
		wanted := false
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-n.room.want:
			wanted = true
		}
		latest := n.Latest()
		if latest == seen && !wanted {
			continue // idle: the next write raises it
		}
		seen = latest
		err := n.clock.MakeRoom(hlc.Low)
		if err != nil {
			n.log.Error("clock ceiling not raised", "error", err)
		}
		n.room.attempted(err)
	}
}
