package adminhttp

import (
	"context"

	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/admin/adminapi"
)

// Overview is all that the console draws the ring from.
type Overview struct {
	Ring      adminapi.Ring     `json:"ring"`
	Nodes     adminapi.NodeList `json:"nodes"`
	Placement Placement         `json:"placement"`
}

// Placement says which nodes own each partition. It is empty while the node has no ring.
type Placement struct {
	Members []string                    `json:"members"`           // ids
	Owners  [][]uint16                  `json:"owners"`            // by partition: indexes into Members. The old owners, until a move is over
	Moves   map[ring.Partition][]uint16 `json:"moves,omitempty"`   // the new owners of the partitions that move
	Loading bool                        `json:"loading,omitempty"` // no operation needs the new owners yet
}

// Overview returns the ring as this node sees it.
func (api *API) Overview(ctx context.Context) Overview {
	// The ring is read again if it has changed meanwhile, so that the owners are among the members.
	for {
		placement, epoch := api.placement()
		o := Overview{Ring: api.ringStatus(ctx), Nodes: api.nodeList(), Placement: placement}
		if _, now := api.placement(); now == epoch || ctx.Err() != nil {
			return o
		}
	}
}

func (api *API) placement() (p Placement, epoch ring.Epoch) {
	state, m := api.progress()
	if state == adminapi.StateStandalone {
		id, _, _ := api.node.Store.Identity()
		p.Members = []string{member.HexID(id)}
		for range api.node.Core().Ring().Partitions() {
			p.Owners = append(p.Owners, []uint16{0})
		}
	}
	if m == nil {
		return p, 0
	}
	d := m.View().Document
	for i := range d.Members {
		p.Members = append(p.Members, member.HexID(object.NodeID(d.Members[i].ID)))
	}
	p.Owners, p.Moves, p.Loading = d.Lists, map[ring.Partition][]uint16{}, d.Loading
	for i, partition := range d.Moving {
		p.Moves[partition] = d.Pending[i]
	}
	return p, d.Epoch
}

// PartitionOf returns the partition of a slot. REQUIRES: the node serves clients.
func (api *API) PartitionOf(slot int) int {
	return int(api.node.Core().Ring().PartitionOf(ring.Slot(slot)))
}
