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

// finishes reports whether a node of the level own may finish its upgrade without an operator. No node may run an earlier release.
// The finish of any member overrides both the holds and the members that have not greeted.
func (s survey) finishes(own wire.FeatureLevel) bool {
	old := slices.ContainsFunc(s, func(n standing) bool { return n.greeted && n.level < own })
	unseen := slices.ContainsFunc(s, func(n standing) bool { return n.member && !n.greeted })
	finished := slices.ContainsFunc(s, func(n standing) bool { return n.member && n.required >= own })
	agreed := !unseen && !s.held()
	return !old && (finished || agreed)
}

func (s survey) held() bool {
	return slices.ContainsFunc(s, func(n standing) bool { return n.member && n.holds })
}

// UnfinishedUpgrade names the nodes for which an upgrade waits.
type UnfinishedUpgrade struct {
	Old  []object.NodeID // they ran an earlier release at their last handshake
	Down []object.NodeID // further members, whose release is unknown
	Held bool            // only Upgrade.Finish finishes the upgrade
}

func (s survey) unfinished(own wire.FeatureLevel) *UnfinishedUpgrade {
	w := &UnfinishedUpgrade{Held: s.held()}
	for _, n := range s {
		switch {
		case n.greeted && n.level < own:
			w.Old = append(w.Old, n.id)
		case n.member && (!n.up || !n.greeted):
			w.Down = append(w.Down, n.id)
		}
	}
	return w
}
