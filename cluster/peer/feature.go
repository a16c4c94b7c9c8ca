package peer

import (
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// FeatureLevel returns the highest level that this node and a peer both had when they were last connected. known is false if they
// have not been connected since this node started.
func (l *Links) FeatureLevel(id object.NodeID) (level wire.FeatureLevel, known bool) {
	k := (*l.links.Load())[id]
	if k == nil || !k.greeted.Load() {
		return wire.FeatureLevel0, false
	}
	return wire.FeatureLevel(k.level.Load()), true
}

// TooOld reports whether the last attempt to connect to a peer failed with ErrTooOld.
func (l *Links) TooOld(id object.NodeID) bool {
	k := (*l.links.Load())[id]
	return k != nil && k.tooOld.Load()
}
