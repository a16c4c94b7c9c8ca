package expiry

import (
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/internal/view"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// delayLease is how long a delay lasts unless a pass renews it. So writers do not wait for a node that has died, or whose pass hangs.
const delayLease = 5 * time.Second

// Delays holds the delays that the sweeps of all members ask of writers. A writer waits at its own node, which need not be the primary.
type Delays struct {
	view *view.View
	asks *ask.Exchange

	announced time.Duration // used by Announce only
	sentAt    time.Time     // used by Announce only
	active    atomic.Bool   // byNode is not empty

	mu     sync.Mutex
	byNode map[object.NodeID]leasedDelay
}

type leasedDelay struct {
	delay time.Duration
	until time.Time
}

func newDelays(v *view.View, asks *ask.Exchange) *Delays {
	d := &Delays{view: v, asks: asks, byNode: make(map[object.NodeID]leasedDelay)}
	asks.HandleInline(ask.ExpiryDelay, func(from object.NodeID, _ wire.Header, body []byte) {
		if len(body) >= 4 {
			d.Set(from, time.Duration(binary.BigEndian.Uint32(body)))
		}
	})
	return d
}

// Announce sets this node's delay on all members. REQUIRES: Sweeper.Lock.
func (d *Delays) Announce(delay time.Duration) {
	if delay == 0 && d.announced == 0 {
		return
	}
	d.announced = delay
	d.Set(d.view.ID, delay)
	if delay > 0 && time.Since(d.sentAt) < Interval {
		return // a late sweep runs its passes without a pause
	}
	d.sentAt = time.Now()
	body := binary.BigEndian.AppendUint32(nil, uint32(delay))
	for _, peer := range d.asks.Peers() {
		d.asks.Send(peer, 0, ask.ExpiryDelay, body, 0)
	}
}

// Set records the delay that a member asks for.
func (d *Delays) Set(node object.NodeID, delay time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.byNode[node] = leasedDelay{delay, time.Now().Add(delayLease)}
	d.active.Store(true)
}

// longest returns the longest delay in force.
func (d *Delays) longest() (delay time.Duration) {
	if !d.active.Load() {
		return 0
	}
	now := time.Now()
	d.mu.Lock()
	defer d.mu.Unlock()
	for node, l := range d.byNode {
		if l.delay > 0 && now.Before(l.until) {
			delay = max(delay, l.delay)
		} else {
			delete(d.byNode, node)
		}
	}
	d.active.Store(delay > 0)
	return delay
}

// cover reports whether a replica of a slot asks for a delay.
func (d *Delays) cover(slot object.Slot) bool {
	now := time.Now()
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, id := range d.view.Owners(slot) {
		if l := d.byNode[object.NodeID(id)]; l.delay > 0 && now.Before(l.until) {
			return true
		}
	}
	return false
}
