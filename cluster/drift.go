package cluster

import (
	"maps"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/view"
	"github.com/rondokv/rondo/engine/object"
)

// Drift counts the messages of a peer that were refused because of the peer's clock.
type Drift struct {
	Messages uint64        // refused since the start
	Ahead    time.Duration // how far the last of them was ahead of this node's clock; 0: not known
}

// drifts are the refusals by peer. Only members of the ring can send, so their number is bounded.
type drifts struct {
	mu   sync.Mutex
	by   map[object.NodeID]Drift
	said map[object.NodeID]dynamo.Time
	// avoided has the time at which each refused peer counts as reachable again.
	avoided map[object.NodeID]dynamo.Time
}

// sayAgain is the least time between two log lines about the clock of one peer.
const sayAgain = dynamo.Time(10 * time.Second)

// note counts a refusal, and reports whether to log it: a peer with a wrong clock sends as many messages as any other.
func (d *drifts) note(id object.NodeID, ahead time.Duration, now dynamo.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.by == nil {
		d.by, d.said = make(map[object.NodeID]Drift), make(map[object.NodeID]dynamo.Time)
		d.avoided = make(map[object.NodeID]dynamo.Time)
	}
	d.avoided[id] = now + dynamo.Time(view.AvoidFor)
	d.by[id] = Drift{Messages: d.by[id].Messages + 1, Ahead: ahead}
	if at, ok := d.said[id]; ok && now-at < sayAgain {
		return false
	}
	d.said[id] = now
	return true
}

// takeReturned reports whether a refused peer has become reachable since the last call. Its link stayed up, so no PeerUp says so.
func (d *drifts) takeReturned(now dynamo.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	before := len(d.avoided)
	maps.DeleteFunc(d.avoided, func(_ object.NodeID, until dynamo.Time) bool { return until <= now })
	return len(d.avoided) < before
}

// Drifts returns the refused messages by peer.
func (n *Node) Drifts() map[object.NodeID]Drift {
	n.drifts.mu.Lock()
	defer n.drifts.mu.Unlock()
	return maps.Clone(n.drifts.by)
}
