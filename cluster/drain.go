package cluster

import (
	"context"
	"fmt"
	"time"
)

// drainLook is how often Drain looks.
const drainLook = 2 * time.Millisecond

// Drain waits until no operation of a client or a peer is under way, or ctx ends. A node calls it before it stops. So peers get
// the answers to operations that they forwarded, and hints are stored for replicas that have not acked answered writes, which
// takes until the writes' deadlines. REQUIRES: no new operations come: the client ports are closed, and peers know that the node
// leaves.
func (n *Node) Drain(ctx context.Context) error {
	tick := time.NewTicker(drainLook)
	defer tick.Stop()
	for {
		if n.view.Alone() {
			return nil
		}
		active := n.partitions.active()
		if active == 0 {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("cluster: operations of %d partitions are under way: %w", active, ctx.Err())
		case <-tick.C:
		}
	}
}
