package member

import (
	"fmt"

	"github.com/rondokv/rondo/cluster/peer"
	"github.com/rondokv/rondo/engine/object"
)

// AllReadPages reports whether every member is known to read strings that are stored as pages. A successful handshake proves that.
// A member that is too old for a link could still get pages through a node of commit 010f5807, and would take them for a missing key.
func (m *Membership) AllReadPages() bool {
	view, links := m.View(), m.Links()
	if view == nil {
		return false
	}
	for i := range view.Document.Members {
		id := object.NodeID(view.Document.Members[i].ID)
		if id == m.self {
			continue
		}
		if links == nil {
			return false
		}
		if _, known := links.FeatureLevel(id); !known {
			return false
		}
	}
	return true
}

// releases is what the handshakes have shown about the other members that are running.
type releases struct {
	tooOld []object.NodeID
	linked int
}

func (m *Membership) releases() (r releases) {
	view, links := m.View(), m.Links()
	if view == nil || links == nil {
		return r
	}
	for i := range view.Document.Members {
		switch id := object.NodeID(view.Document.Members[i].ID); {
		case links.TooOld(id):
			r.tooOld = append(r.tooOld, id)
		case id != m.self && m.Linked(id):
			r.linked++
		}
	}
	return r
}

// check refuses the start unless this node can work with a majority of the running members. A node that served nevertheless would let
// a rolling upgrade go on and split the cluster. A few old members are only logged, or they could keep an upgraded cluster from restarting.
func (r releases) check() error {
	if len(r.tooOld) <= r.linked {
		return nil
	}
	return fmt.Errorf("cannot work with node %s: %w. This node's data is intact: start commit 010f5807 on it now, "+
		"or stop all old nodes and then start this release on every node", HexID(r.tooOld[0]), peer.ErrTooOld)
}
