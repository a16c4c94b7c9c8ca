package node

import (
	"cmp"
	"errors"
	"strings"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// maxNamed limits how many nodes an error names.
const maxNamed = 5

// storeError converts an error of the store into an error for clients.
func (n *Node) storeError(err error) (resp.Error, bool) {
	self := func(id object.NodeID) bool { return id == n.members.Self() }
	switch {
	case errors.Is(err, cluster.ErrDiskFull):
		return n.naming(resp.ErrDiskFull, n.disks.Full), true
	case errors.Is(err, engine.ErrWriteTooLarge):
		return n.naming(resp.ErrWriteTooLarge, self), true
	case errors.Is(err, engine.ErrDiskFull) && n.disks.RefusesDeletes():
		return n.naming(resp.ErrReserveUsed, self), true
	case errors.Is(err, engine.ErrDiskFull):
		return n.naming(resp.ErrDiskFull, self), true
	case errors.Is(err, engine.ErrNoFiles):
		return n.naming(resp.ErrNoFiles, self), true
	case errors.Is(err, engine.ErrBacklog):
		return n.naming(resp.ErrTierBacklog, self), true
	case errors.Is(err, engine.ErrQuarantined):
		return resp.ErrUnreadable, true
	case errors.Is(err, engine.ErrFatal), errors.Is(err, engine.ErrClosed):
		return resp.ErrStoreFailed, true // other nodes recognise the exact text
	}
	return "", false
}

// naming adds the affected members to an error in a cluster, where the client may be connected to another node.
func (n *Node) naming(text resp.Error, affected func(object.NodeID) bool) resp.Error {
	if n.members == nil {
		return text
	}
	var names []string
	view := n.members.Gossip().View()
	for m := range view.All() {
		if len(names) < maxNamed && affected(m.ID) {
			names = append(names, cmp.Or(m.Name, m.Client))
		}
	}
	if view.Len() == 1 || len(names) == 0 {
		return text
	}
	return text + resp.Error(" Affected nodes: "+strings.Join(names, ", "))
}
