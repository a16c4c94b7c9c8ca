package cluster

import (
	"context"

	"github.com/rondokv/rondo/cluster/hlc"
	"github.com/rondokv/rondo/cluster/internal/view"
	"github.com/rondokv/rondo/cluster/wire"
)

// newClock returns the clock of a view that has its ring.
func newClock(o *Options, v *view.View) *hlc.Clock {
	c := hlc.Options{
		Now: o.Now, Monotonic: o.Monotonic, Ceiling: o.Ceiling, Raise: o.RaiseCeiling, MaxDrift: o.MaxDrift,
		Steering: &hlc.Steering{Alone: v.Alone, MayBeginEra: func() bool { return v.AllHave(wire.FeatureLevel6) }},
	}
	if keep := o.KeepClock; keep != nil {
		if c.Uptime = o.Uptime; c.Uptime == nil {
			c.Uptime = hlc.MachineUptime
		}
		c.Moving = hlc.ParseMovingCeiling(o.Clock)
		c.KeepMoving = func(m hlc.MovingCeiling) error { return keep(m.Append(nil)) }
	}
	return hlc.New(c)
}

// AwaitTime waits until a starting node has learned the time from its peers, or has given up after a few seconds. Call it before the
// first client: an earlier TTL could count from the time at which the node stopped.
func (n *Node) AwaitTime(ctx context.Context) error {
	select {
	case <-n.timekeeper.Ready():
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Times returns the node's wall clock and the time that it uses.
func (n *Node) Times() hlc.Times { return n.clock.Times() }
