package cluster

import (
	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

// useCarrier implements evict.Cluster.
type useCarrier struct{ node *Node }

func (c useCarrier) Alone() bool { return c.node.view.Alone() }

func (c useCarrier) Replicas(slot object.Slot) []ring.NodeID {
	return c.node.view.Ring().Lookup(ring.Slot(slot))
}

func (c useCarrier) SendUses(to object.NodeID, message []byte) {
	switch n := c.node; {
	case to == n.id:
		n.evictor.ReceiveUses(message)
	case n.view.Reachable(to) && !n.links.Crowded(to):
		n.asks.Send(to, 0, ask.Uses, message, 0)
	}
}
