package member

import (
	"slices"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// standing is what the last handshake with a node has shown about its upgrade.
type standing struct {
	id       object.NodeID
	member   bool // otherwise the node waits for admission, or has left
	up       bool
	greeted  bool // false: no handshake since this node has started, and the fields below are zero
	holds    bool
	level    wire.FeatureLevel // that its release has
	required wire.FeatureLevel // that it has recorded
}

// survey has the standing of this node, of all other members, and of the further nodes that have greeted.
type survey []standing

// level returns the level that a node may record without an operator. That is the lowest level of all nodes, and at most 8 while a member
// holds the upgrade. The record of any member overrides both the holds and the members that have not greeted.
func (s survey) level() wire.FeatureLevel {
	agreed, recorded, lowest := wire.OwnFeatureLevel, wire.FeatureLevel(0), wire.OwnFeatureLevel
	for _, n := range s {
		if n.greeted {
			lowest = min(lowest, n.level)
		}
		if !n.member {
			continue
		}
		recorded = max(recorded, n.required)
		agreed = min(agreed, n.level)
	}
	if s.held() {
		agreed = min(agreed, wire.FeatureLevel8)
	}
	return min(max(agreed, recorded), lowest)
}

func (s survey) held() bool {
	return slices.ContainsFunc(s, func(n standing) bool { return n.member && n.holds })
}

// UnfinishedUpgrade names the nodes for which an upgrade waits.
type UnfinishedUpgrade struct {
	Old  []object.NodeID // they ran release 0.8 at their last handshake
	Down []object.NodeID // further members, whose release is unknown
	Held bool            // only Upgrade.Finish finishes the upgrade
}

func (s survey) unfinished() *UnfinishedUpgrade {
	w := &UnfinishedUpgrade{Held: s.held()}
	for _, n := range s {
		switch {
		case n.greeted && n.level < wire.OwnFeatureLevel:
			w.Old = append(w.Old, n.id)
		case n.member && (!n.up || !n.greeted):
			w.Down = append(w.Down, n.id)
		}
	}
	return w
}
