package cluster

import (
	"context"
	"time"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// PubSub returns this node's part in carrying published messages.
func (n *Node) PubSub() *pubsub.Exchange { return n.pubsub }

func (n *Node) newPubSub() *pubsub.Exchange {
	return pubsub.New(pubsub.Options{
		Links: n.links, Header: func() wire.Header { return n.header(0) }, Members: n.others, Wait: time.Duration(n.timeout),
	})
}

// others returns the other members of the ring.
func (n *Node) others() []object.NodeID {
	if n.alone.Load() {
		return nil
	}
	members := n.ring.Load().Members()
	ids := make([]object.NodeID, 0, len(members))
	for _, m := range members {
		if id := object.NodeID(m.ID); id != n.id {
			ids = append(ids, id)
		}
	}
	return ids
}

// exchange keeps what the nodes know of each other's subscribers up to date.
func (n *Node) exchange(ctx context.Context) {
	t := time.NewTicker(pubsub.RepeatAfter)
	defer t.Stop()
	for {
		n.pubsub.Tick()
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
	}
}
