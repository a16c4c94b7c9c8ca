package timekeeper

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/datatype/object"
)

// Raiser raises the durable ceiling of a node's clock in the background. That waits for the disk, which an operation with a deadline must
// not do itself.
type Raiser struct {
	view *view.View
	log  *slog.Logger

	want chan struct{} // an operation waits
	next atomic.Pointer[raise]
}

// raise is one try to raise the ceiling.
type raise struct {
	done chan struct{}
	err  error // set before done is closed
}

// NewRaiser returns the raiser of a view's clock.
func NewRaiser(v *view.View, log *slog.Logger) *Raiser {
	r := &Raiser{view: v, log: log, want: make(chan struct{}, 1)}
	r.next.Store(&raise{done: make(chan struct{})})
	return r
}

// attempted gives all waiting operations the result of an attempt.
func (r *Raiser) attempted(err error) {
	attempt := r.next.Swap(&raise{done: make(chan struct{})})
	attempt.err = err
	close(attempt.done)
}

// Wake has the ceiling raised if it is near, even on an idle node. It does not wait.
func (r *Raiser) Wake() {
	select {
	case r.want <- struct{}{}:
	default:
	}
}

// Await waits until the clock can issue stamps. At the deadline it returns request.ErrClockCeiling.
func (r *Raiser) Await(until timing.Time) error {
	timer := time.NewTimer(time.Duration(until - r.view.Time()))
	defer timer.Stop()
	for {
		attempt := r.next.Load() // before the check below, so that no attempt is missed
		if r.view.Clock.HasRoom(r.view.Clock.Physical()) {
			return nil
		}
		r.Wake()
		select {
		case <-attempt.done:
			if attempt.err != nil {
				return attempt.err
			}
		case <-timer.C:
			return request.ErrClockCeiling
		}
	}
}

// Run raises the clock's ceiling in time while stamps are being issued, and at once when an operation waits for it.
func (r *Raiser) Run(ctx context.Context) {
	tick := time.NewTicker(hlc.Low / 4)
	defer tick.Stop()
	var seen object.HLC
	for {
		wanted := false
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-r.want:
			wanted = true
		}
		latest := r.view.Clock.Latest()
		if latest == seen && !wanted {
			continue // idle: the next write raises it
		}
		seen = latest
		err := r.view.Clock.MakeRoom(hlc.Low)
		if err != nil {
			r.log.Error("clock ceiling not raised", "error", err)
		}
		r.attempted(err)
	}
}
