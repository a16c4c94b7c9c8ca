package cluster

import (
	"context"
	"sync"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// Ring returns the ring by which all partitions work.
func (n *Node) Ring() *ring.Ring { return n.ring.Load() }

// SwitchRing switches the partitions to the ring of a later epoch, one after the other, while they serve. When it returns, all of
// them work by it. It does not wait for the disk. REQUIRES: one call at a time.
func (n *Node) SwitchRing(r *ring.Ring) {
	if r.Epoch() <= n.ring.Load().Epoch() {
		return
	}
	alone := len(r.Members()) == 1
	if !alone {
		n.alone.Store(false) // before the first partition waits for other nodes
	}
	var batches []stored
	for i := range n.partitions {
		p := &n.partitions[i]
		if p.unreadable != nil {
			continue
		}
		batches = p.switchRing(r, alone, batches[:0])
		n.commitWaiters.hand(batches)
	}
	n.ring.Store(r)
	n.alone.Store(alone)
	if !alone {
		poke(n.crowd)
	}
	n.unpark()
	n.mover.Rescan()
	n.catalog.replicator.Wake()
}

func (p *partition) switchRing(r *ring.Ring, alone bool, batches []stored) []stored {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.alone = alone
	batches = p.stepLocked(p.node.Time(), batches, func(now dynamo.Time) { p.core.SwitchRing(now, r) })
	if alone {
		p.timer.Store(0)
	}
	return batches
}

func poke(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// rest waits while the node is alone on its ring; false when ctx ends.
func (n *Node) rest(ctx context.Context) bool {
	for n.alone.Load() {
		select {
		case <-ctx.Done():
			return false
		case <-n.crowd:
		}
	}
	return true
}

// parked holds requests of an epoch that this node has not adopted yet. If the node refused them, the asking node would count it
// as failed, although it will adopt the epoch in a moment.
type parked struct {
	mu      sync.Mutex
	waiting []parkedMessage
	bytes   int
	dropped uint64
}

type parkedMessage struct {
	from    object.NodeID
	message wire.Message
	until   dynamo.Time
}

const (
	maxParked      = 4096
	maxParkedBytes = 16 << 20
	// parkFor bounds how long a request is parked.
	parkFor = 1000 * dynamo.Millisecond
)

// park keeps a request of a later epoch than the node's. It reports whether the message is parked. Replies are not, since they
// are valid in any epoch.
func (n *Node) park(from object.NodeID, m wire.Message) bool {
	h := m.Head()
	if n.keeper == nil {
		return false
	}
	n.keeper.Newer(from, ring.Epoch(h.Epoch))
	if !wire.IsRequest(m) {
		return false
	}
	size, err := wire.Size(m)
	if err != nil {
		return false // the core refuses it
	}
	now := n.Time()
	keep := parkFor
	if b := dynamo.Time(h.Budget) * dynamo.Millisecond; b > 0 && b < keep {
		keep = b
	}
	q := &n.parked
	q.mu.Lock()
	defer q.mu.Unlock()
	if h.Epoch <= uint64(n.ring.Load().Epoch()) {
		return false // it was adopted meanwhile, and unpark may have run already
	}
	if len(q.waiting) == maxParked || q.bytes+size > maxParkedBytes {
		q.purge(now)
	}
	if len(q.waiting) == maxParked || q.bytes+size > maxParkedBytes {
		q.dropped++
		return false
	}
	q.waiting = append(q.waiting, parkedMessage{from, m, now + keep})
	q.bytes += size
	return true
}

// purge drops requests that have timed out.
func (q *parked) purge(now dynamo.Time) {
	kept := q.waiting[:0]
	q.bytes = 0
	for _, p := range q.waiting {
		if p.until <= now {
			q.dropped++
			continue
		}
		size, _ := wire.Size(p.message) // it was computed before, without error
		q.bytes += size
		kept = append(kept, p)
	}
	clear(q.waiting[len(kept):])
	q.waiting = kept
}

// unpark handles the parked requests once their epoch is adopted. Those of a still later epoch are parked again.
func (n *Node) unpark() {
	q := &n.parked
	q.mu.Lock()
	q.purge(n.Time())
	waiting := q.waiting
	q.waiting, q.bytes = nil, 0
	q.mu.Unlock()
	var batches []stored
	var at instant
	for i, m := range waiting {
		if i%receiveAtOnce == 0 {
			at = n.instant()
		}
		if p := n.route(m.from, m.message, at); p != nil {
			batches = p.receive(m.from, m.message, &at, batches)
		}
	}
	n.commitWaiters.hand(batches)
}
