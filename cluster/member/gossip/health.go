package gossip

import (
	"time"

	"github.com/rondokv/rondo/cluster/sickness"
	"github.com/rondokv/rondo/datatype/object"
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
	for _, m := range v.members {
		if m.Up() && m.Sickness.Sick() {
			sick[m.ID] = m.Sickness
		}
	}
	if len(sick) == 0 {
		return nil
	}
	return &sick
}

// DiskFull reports whether a member announces that it has only its disk reserve left. Unlike a sickness, that can hold for all members at once.
// It never blocks.
func (g *Gossip) DiskFull(id object.NodeID) bool {
	full := g.full.Load()
	return full != nil && (*full)[id]
}

// AnnounceDiskFull changes this node's Meta.DiskFull.
func (g *Gossip) AnnounceDiskFull(full bool) {
	g.change(func(time.Time) bool {
		changed := g.mine.DiskFull != full
		g.mine.DiskFull, g.table.changed = full, g.table.changed || changed
		return changed
	})
}

// fullMembers returns the members with full disks that are heard; nil if there is none.
func (v View) fullMembers() *map[object.NodeID]bool {
	full := map[object.NodeID]bool{}
	for _, m := range v.members {
		if m.Up() && m.DiskFull {
			full[m.ID] = true
		}
	}
	if len(full) == 0 {
		return nil
	}
	return &full
}

// AnyDiskFull reports whether DiskFull holds for some member.
func (g *Gossip) AnyDiskFull() bool { return g.full.Load() != nil }
