package cluster

import (
	"context"
	"time"

	"github.com/rondokv/rondo/cluster/pubsub"
)

// PubSub returns this node's part in carrying published messages.
func (n *Node) PubSub() *pubsub.Exchange { return n.pubsub }

// tickPubSub keeps what the nodes know of each other's subscribers up to date.
func tickPubSub(ctx context.Context, e *pubsub.Exchange) {
	t := time.NewTicker(pubsub.RepeatAfter)
	defer t.Stop()
	for {
		e.Tick()
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
	}
}
