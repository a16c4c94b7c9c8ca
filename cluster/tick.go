package cluster

import (
	"context"

	"github.com/rondokv/rondo/cluster/dynamo"
)

// StoodStill reports whether the node has just come out of a standstill. A standalone node does not notice one.
func (n *Node) StoodStill() bool { return n.ticker.Standstill.Recent(n.Time()) }

// runTicks gives the parts of the node their ticks until ctx ends.
func (n *Node) runTicks(ctx context.Context) {
	var batches []stored
	n.ticker.Run(ctx, func(now dynamo.Time) {
		n.busy.Tick(now)
		n.inbox.tick(now)
		returned := n.drifts.takeReturned(now)
		if returned {
			n.done.Go(n.resumeDeliveries)
		}
		n.ticker.EachDue(now, func(i int) { batches = n.partitions[i].timerDue(now, batches) })
		n.commitWaiters.hand(batches)
		clear(batches)
		batches = batches[:0]
	})
}

// timerDue gives the core its tick, and appends the batches that it stores. It waits neither for the mutex nor for a script, because the
// ticker sends the notices that make other nodes wait for that script.
func (p *partition) timerDue(now dynamo.Time, batches []stored) []stored {
	if p.mu.TryLock() {
		defer p.mu.Unlock()
		if !p.core.MayRunScript() {
			return p.stepLocked(now, batches, p.core.Tick)
		}
	}
	p.whenFree(&p.ticking, func() []stored { return p.stepLocked(p.node.Time(), nil, p.core.Tick) })
	return batches
}
