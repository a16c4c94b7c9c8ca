package cluster

import (
	"time"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
)

// catalogLink connects a catalog to the other members. It implements catalog.Cluster.
type catalogLink struct {
	view    *view.View
	asks    *ask.Exchange
	settled func() // wakes the mover, which waits for the catalog
}

// replicate returns the replicator of a catalog, and answers the replicators of other members.
func (l *catalogLink) replicate(records *catalog.Catalog) *catalog.Replicator {
	l.asks.Handle(ask.Catalog, func(_ object.NodeID, message []byte) ([]byte, error) { return records.Answer(message), nil })
	replicator := records.Replicate(ring.NodeID(l.view.ID), l)
	replicator.Wake()
	return replicator
}

func (l *catalogLink) Ring() *ring.Ring { return l.view.Ring() }

// Alive counts a member with a wrong clock too: the stamps of the catalog do not depend on it.
func (l *catalogLink) Alive(id ring.NodeID) bool { return l.view.Detect(object.NodeID(id)).Alive }

func (l *catalogLink) Ask(to ring.NodeID, message []byte, timeout time.Duration) ([]byte, error) {
	return l.asks.Ask(object.NodeID(to), ask.Catalog, message, max(timeout, time.Duration(l.view.Timeout)))
}

func (l *catalogLink) Settled() { l.settled() }
