package cluster

import (
	"time"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

// toldCatalog is the first byte of a message of askServer that is for the catalog. The messages of servers have lesser ones.
const toldCatalog = 128

// catalogLink connects a catalog to the node's ring and links. It implements catalog.Cluster.
type catalogLink struct {
	node       *Node
	records    *catalog.Catalog
	replicator *catalog.Replicator
	server     func(message []byte) ([]byte, error)
	syncOld    func(ask func(message []byte) ([]byte, error)) error
}

func newCatalogLink(n *Node, o *Options) *catalogLink {
	l := &catalogLink{node: n, records: o.Catalog, server: o.Server, syncOld: o.SyncOld}
	if l.records == nil {
		l.records = catalog.New(catalog.Options{})
	}
	l.replicator = l.records.Replicate(ring.NodeID(n.id), l)
	l.replicator.Wake()
	return l
}

// answer answers askServer, for the catalog or for the server.
func (l *catalogLink) answer(message []byte) ([]byte, error) {
	switch {
	case len(message) > 0 && message[0] == toldCatalog:
		return l.records.Answer(message[1:]), nil
	case l.server == nil:
		return nil, nil
	}
	return l.server(message)
}

func (l *catalogLink) Ring() *ring.Ring { return l.node.ring.Load() }

// Alive counts a member with a wrong clock too: the stamps of the catalog do not depend on it.
func (l *catalogLink) Alive(id ring.NodeID) bool { return l.node.alive(object.NodeID(id)) }

func (l *catalogLink) Ask(to ring.NodeID, message []byte, timeout time.Duration) ([]byte, error) {
	message = append([]byte{toldCatalog}, message...)
	answer, err := l.node.askWithin(object.NodeID(to), askServer, message, max(timeout, time.Duration(l.node.timeout)))
	if err == nil && len(answer) == 0 {
		return nil, catalog.ErrNoCatalog // its server ignores unknown messages, and a catalog never answers nothing
	}
	return answer, err
}

func (l *catalogLink) SyncOld(with ring.NodeID) error {
	if l.syncOld == nil {
		return catalog.ErrNoCatalog
	}
	return l.syncOld(func(message []byte) ([]byte, error) { return l.node.ask(object.NodeID(with), askServer, message) })
}

func (l *catalogLink) Settled() { l.node.mover.poke() }
