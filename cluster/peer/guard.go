package peer

import (
	"errors"
	"fmt"

	"github.com/rondokv/rondo/cluster/rollback"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// Guard keeps nodes that run from an old copy of their data directory off the links. Links call it from any goroutine, also under their locks.
// So no method may wait, or call Links.
type Guard interface {
	// Status returns the status to send to a peer, in the handshake and with each ping.
	Status(to object.NodeID) rollback.Status
	// Admit takes in the status of a node of this cluster, which need not be a peer. It reports whether a connection with that node may begin.
	Admit(from object.NodeID, s rollback.Status) bool
}

var errRolledBack = errors.New("peer: " + RefusedRollback.String())

// sendStatusLocked queues this node's status, if it has one. REQUIRES: there is a connection out.
func (k *link) sendStatusLocked() {
	if s := k.links.guard.Status(k.id); s != (rollback.Status{}) {
		k.queue.control(kindStatus, s.Append(nil))
	}
}

// receiveStatus takes in a status frame. The connection stays, since the frame may be older than a round that the peer has passed meanwhile.
// A peer that is rolled back learns that from this node's next status, and stops.
func (k *link) receiveStatus(body []byte) error {
	s, err := rollback.ParseStatus(body)
	if err != nil {
		return fmt.Errorf("%w: %w", wire.ErrUnknown, err)
	}
	k.links.guard.Admit(k.id, s)
	return nil
}
