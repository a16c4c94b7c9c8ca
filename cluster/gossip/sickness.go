package gossip

import (
	"time"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/sickness"
)

// Sickness returns the state that a member or this node announces; Healthy for a node that is not heard. It never blocks.
func (g *Gossip) Sickness(id object.NodeID) sickness.State {
	if sick := g.sick.Load(); sick != nil {
		return (*sick)[id]
	}
	return sickness.Healthy
}

// AnnounceSickness changes this node's Meta.Sickness. It does not depend on the links or the disk.
func (g *Gossip) AnnounceSickness(s sickness.State) {
	g.change(func(time.Time) bool {
		g.mine.Sickness, g.table.changed = s, true
		return true
	})
}

// sickMembers returns the states of the sick members that are heard; nil if there is none.
func (v View) sickMembers() *map[object.NodeID]sickness.State {
	sick := map[object.NodeID]sickness.State{}
	for m := range v.All() {
		if m.Up() && m.Sickness.Sick() {
			sick[m.ID] = m.Sickness
		}
	}
	if len(sick) == 0 {
		return nil
	}
	return &sick
}
