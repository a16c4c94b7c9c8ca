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

// Unfinished reports whether the last attempt to connect to a peer failed with ErrUnfinished.
func (l *Links) Unfinished(id object.NodeID) bool {
	k := (*l.links.Load())[id]
	return k != nil && k.unfinished.Load()
}

// The reasons for refusing a peer because of its release. docs/design/network.md#older-releases has the rules.
var (
	// ErrTooOld refuses a peer of a release before 0.6.
	ErrTooOld = errors.New("it runs a release that is too old for this one: upgrade that node. " +
		"A running cluster must finish its upgrade to 0.6 first")
	// ErrUnfinished refuses a peer of release 0.6 that may pass rows on to members of 0.5: neither side has recorded level 6.
	ErrUnfinished = errors.New("it has not finished its upgrade to 0.6: start, upgrade or remove each member that is down or older than 0.6. " +
		"If that node is joining, start it with this release")
	// errOutdated refuses a peer after RequireLevel.
	errOutdated = errors.New("it runs an older release, and all members of this cluster are upgraded: upgrade that node too")
)

// checkRelease returns why a peer with this greeting gets no link; nil if it gets one.
func (l *Links) checkRelease(able abilities, peer levels) error {
	switch {
	case able != ableAll || peer.level < wire.FeatureLevel6:
		return ErrTooOld
	case l.outdated(peer.level):
		return errOutdated
	case peer.level == wire.FeatureLevel6 && max(peer.required, l.required()) < wire.FeatureLevel6:
		return ErrUnfinished
	}
	return nil
}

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
