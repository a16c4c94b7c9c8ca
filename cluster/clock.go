package cluster

import (
	"context"
	"time"

	"github.com/rondokv/rondo/cluster/hlc"
	"github.com/rondokv/rondo/cluster/internal/view"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
)

// newClock returns the clock of a view that has its ring.
func newClock(o *Options, v *view.View) *hlc.Clock {
	c := hlc.Options{
		Now: o.Now, Monotonic: o.Monotonic, Ceiling: o.Ceiling, Raise: o.RaiseCeiling, MaxDrift: o.MaxDrift,
		Steering: &hlc.Steering{Alone: v.Alone, MayNarrow: func() bool { return v.Alone() || v.AllHave(wire.FeatureLevel7) }},
	}
	if keep := o.KeepClock; keep != nil {
		if c.Uptime = o.Uptime; c.Uptime == nil {
			c.Uptime = hlc.MachineUptime
		}
		c.Moving = hlc.ParseMovingCeiling(o.Clock)
		c.KeepMoving = func(m hlc.MovingCeiling) error { return keep(m.Append(nil)) }
	}
	clock := hlc.New(c)
	time.Sleep(clock.StartDelay())
	return clock
}

// ErrTimeUnconfirmed refuses an operation at QUORUM or above on a node that has had to guess the time. It wraps an UnavailableError.
var ErrTimeUnconfirmed error = timeUnconfirmedError{}

type timeUnconfirmedError struct{}

func (timeUnconfirmedError) Error() string {
	return "no majority of the members has confirmed this node's time"
}

func (timeUnconfirmedError) Unwrap() error {
	return &UnavailableError{Count: quorum.Count{Need: 1, Of: 1}}
}

// lacksTime reports whether the node must refuse a call, because its time is a guess. It first waits for the polls of a starting node.
func (n *Node) lacksTime(c *Call) bool {
	if n.clock.Confirmed() {
		return false
	}
	if !c.Aside { // background work must not make a node guess
		<-n.timekeeper.Need()
	}
	return !n.clock.Confirmed() && c.NeedsConfirmedTime(n.view.Ring())
}

// AwaitTime waits until a starting node has learned the time from its peers, or has guessed it after a few seconds.
// Calls wait for that too.
func (n *Node) AwaitTime(ctx context.Context) error {
	select {
	case <-n.timekeeper.Need():
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Times returns the node's wall clock and the time that it uses.
func (n *Node) Times() hlc.Times { return n.clock.Times() }
