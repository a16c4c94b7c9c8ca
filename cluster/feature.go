package cluster

import (
	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/cluster/wire"
)

// AllHave reports whether every member has a feature level. See wire.CommonLevel.
func (n *Node) AllHave(level wire.FeatureLevel) bool { return n.view.AllHave(level) }

// commonLevel returns the level that the links know. Links that know no levels must connect only nodes of this build.
func commonLevel(links Links) wire.CommonLevel {
	if l, ok := links.(pubsub.Leveled); ok {
		return l.CommonLevel
	}
	return nil
}
