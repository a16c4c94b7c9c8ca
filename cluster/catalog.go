package cluster

import (
	"errors"
	"time"

	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

// catalogLink connects a catalog to the node's ring and links. It implements catalog.Cluster.
type catalogLink struct {
	node       *Node
	records    *catalog.Catalog
	replicator *catalog.Replicator
}

func newCatalogLink(n *Node, o *Options) *catalogLink {
	l := &catalogLink{node: n, records: o.Catalog}
	if l.records == nil {
		l.records = catalog.New(catalog.Options{})
	}
	n.asks.Handle(ask.Catalog, func(_ object.NodeID, message []byte) ([]byte, error) { return l.records.Answer(message), nil })
	l.replicator = l.records.Replicate(ring.NodeID(n.id), l)
	l.replicator.Wake()
	return l
}

func (l *catalogLink) Ring() *ring.Ring { return l.node.ring.Load() }

// Alive counts a member with a wrong clock too: the stamps of the catalog do not depend on it.
func (l *catalogLink) Alive(id ring.NodeID) bool { return l.node.alive(object.NodeID(id)) }

func (l *catalogLink) Ask(to ring.NodeID, message []byte, timeout time.Duration) ([]byte, error) {
	return l.node.asks.Ask(object.NodeID(to), ask.Catalog, message, max(timeout, time.Duration(l.node.timeout)))
}

// SyncOld is a deprecated method of catalog.Cluster, which is never called.
func (*catalogLink) SyncOld(ring.NodeID) error { return errors.ErrUnsupported }

func (l *catalogLink) Settled() { l.node.mover.Wake() }
