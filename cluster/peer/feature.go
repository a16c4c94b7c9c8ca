package peer

import (
	"errors"
	"slices"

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

// RequiredBy returns the level that a peer required of all nodes when it was last connected.
func (l *Links) RequiredBy(id object.NodeID) wire.FeatureLevel {
	if k := (*l.links.Load())[id]; k != nil {
		return wire.FeatureLevel(k.required.Load())
	}
	return wire.FeatureLevel0
}

// TooOld reports whether the last attempt to connect to a peer failed with ErrTooOld.
func (l *Links) TooOld(id object.NodeID) bool {
	k := (*l.links.Load())[id]
	return k != nil && k.tooOld.Load()
}

// errOutdated is the reason for refusing a peer after RequireLevel.
var errOutdated = errors.New("it runs an older release, and all members of this cluster are upgraded: upgrade that node too")

// RequireLevel ends the connections of peers below a level, and refuses such peers from now on.
func (l *Links) RequireLevel(level wire.FeatureLevel) {
	l.minLevel.Store(uint32(level))
	for _, k := range *l.links.Load() {
		k.mu.Lock()
		halves := []*half{k.in, k.out}
		k.mu.Unlock()
		closeAll(slices.DeleteFunc(halves, func(h *half) bool { return h == nil || !l.outdated(h.level) }))
	}
}

func (l *Links) outdated(level wire.FeatureLevel) bool {
	return level < l.required()
}

func (l *Links) required() wire.FeatureLevel { return wire.FeatureLevel(l.minLevel.Load()) }
