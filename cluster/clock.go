package cluster

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/datatype/object"
)

// newClock returns the clock of a view that has its ring.
func newClock(o *Options, v *view.View) *hlc.Clock {
	keep := o.KeepClock
	clock := hlc.New(hlc.Options{
		Now: o.Now, Monotonic: o.Monotonic, Ceiling: o.Ceiling, Raise: o.RaiseCeiling, MaxDrift: o.MaxDrift,
		Steering: &hlc.Steering{Alone: v.Alone}, Uptime: o.Uptime, Moving: hlc.ParseMovingCeiling(o.Clock),
		KeepMoving: func(m hlc.MovingCeiling) error { return keep(m.Append(nil)) },
	})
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
	return &quorum.UnavailableError{Count: quorum.Count{Need: 1, Of: 1}}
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

// Drift counts the messages of a peer that were refused because of the peer's clock.
type Drift struct {
	Messages uint64        // refused since the start
	Ahead    time.Duration // how far the last of them was ahead of this node's clock; 0: not known
}

// drifts are the refusals by peer. Only members of the ring can send, so their number is bounded.
type drifts struct {
	mu   sync.Mutex
	by   map[object.NodeID]Drift
	said map[object.NodeID]timing.Time
	// avoided has the time at which each refused peer counts as reachable again.
	avoided map[object.NodeID]timing.Time
}

// sayAgain is the least time between two log lines about the clock of one peer.
const sayAgain = timing.Time(10 * time.Second)

// note counts a refusal, and reports whether to log it: a peer with a wrong clock sends as many messages as any other.
func (d *drifts) note(id object.NodeID, ahead time.Duration, now timing.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.by == nil {
		d.by, d.said = make(map[object.NodeID]Drift), make(map[object.NodeID]timing.Time)
		d.avoided = make(map[object.NodeID]timing.Time)
	}
	d.avoided[id] = now + timing.Time(view.AvoidFor)
	d.by[id] = Drift{Messages: d.by[id].Messages + 1, Ahead: ahead}
	if at, ok := d.said[id]; ok && now-at < sayAgain {
		return false
	}
	d.said[id] = now
	return true
}

// takeReturned reports whether a refused peer has become reachable since the last call. Its link stayed up, so no PeerUp says so.
func (d *drifts) takeReturned(now timing.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	before := len(d.avoided)
	maps.DeleteFunc(d.avoided, func(_ object.NodeID, until timing.Time) bool { return until <= now })
	return len(d.avoided) < before
}

// Drifts returns the refused messages by peer.
func (n *Node) Drifts() map[object.NodeID]Drift {
	n.drifts.mu.Lock()
	defer n.drifts.mu.Unlock()
	return maps.Clone(n.drifts.by)
}
