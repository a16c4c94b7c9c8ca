package cluster

import (
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// newLogCluster returns a cluster with logs, in which each node is a replica of all partitions.
func newLogCluster(t *testing.T, nodes int) *testCluster {
	c := newTestClusterOf(t, nodes, ring.Options{Replicas: nodes, SlotsPerPartition: 512, Logs: true})
	<-time.After(time.Second)
	return c
}

// owners returns the replicas of a key, the usual primary first.
func (c *testCluster) owners(key string) (nodes []int) {
	for _, id := range c.Ring.Lookup(ring.Slot(slotOf(key))) {
		nodes = append(nodes, int(id)-1)
	}
	return nodes
}

// kill cuts a node off, and notifies the other nodes.
func (c *testCluster) kill(i int) {
	c.Down[i].Store(true)
	for j, n := range c.nodes {
		if j != i {
			n.PeerDown(object.NodeID(i + 1))
		}
	}
}

// restart replaces a node with a new node on the same store.
func (c *testCluster) restart(i int, changes ...func(*Options)) *Node {
	c.Down[i].Store(true)
	c.nodes[i].Close()
	_, inc := c.nodes[i].Identity()
	c.nodes[i] = c.newNode(i, append(changes, func(o *Options) { o.Inc = inc + 1000 })...)
	c.Attach(i, c.nodes[i].Receive)
	c.Down[i].Store(false)
	return c.nodes[i]
}
