package cluster

import (
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/ring"
)

// Ring returns the ring by which all partitions work.
func (n *Node) Ring() *ring.Ring { return n.view.Ring() }

// SwitchRing switches the partitions to the ring of a later epoch, one after the other, while they serve. When it returns, all of
// them work by it. It does not wait for the disk. REQUIRES: one call at a time.
func (n *Node) SwitchRing(r *ring.Ring) {
	if r.Epoch() <= n.Ring().Epoch() {
		return
	}
	alone := len(r.Members()) == 1
	n.view.BeginSwitch(r)
	var batches []stored
	for i := range n.partitions {
		p := &n.partitions[i]
		batches = p.switchRing(r, alone, batches[:0])
		n.commitWaiters.hand(batches)
	}
	n.view.Switch(r)
	n.commitWaiters.hand(n.inbox.router.unpark(n.inbox.router.parked.take(n.Time(), r.Epoch())))
	n.mover.Rescan()
	n.catalog.Wake()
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
