package peer

import (
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// KeepsReceipts reports whether a peer is known to honour the limits of forwarded writes and to keep their receipts.
//
// Deprecated: Every peer that gets a link does. FeatureLevel reports whether a peer has had a link.
func (l *Links) KeepsReceipts(id object.NodeID) bool {
	_, known := l.FeatureLevel(id)
	return known
}

// ReadsPages reports whether a peer is known to read strings that are stored as pages.
//
// Deprecated: Every peer that gets a link does. FeatureLevel reports whether a peer has had a link.
func (l *Links) ReadsPages(id object.NodeID) bool { return l.KeepsReceipts(id) }

// LacksOptions reports whether a peer is too old for a link, as every peer without the options of forwarded operations is.
//
// Deprecated: Use TooOld.
func (l *Links) LacksOptions(id object.NodeID) bool { return l.TooOld(id) }

// LacksRegisters reports whether a peer is too old for a link, as every peer without transactions is.
//
// Deprecated: Use TooOld.
func (l *Links) LacksRegisters(id object.NodeID) bool { return l.TooOld(id) }

// LacksSpans reports whether a peer is too old for a link, as every peer without transactions over several slots is.
//
// Deprecated: Use TooOld.
func (l *Links) LacksSpans(id object.NodeID) bool { return l.TooOld(id) }

// LacksSettings reports whether a peer is too old for a link, as every peer without ring-wide settings and users is.
//
// Deprecated: Use TooOld.
func (l *Links) LacksSettings(id object.NodeID) bool { return l.TooOld(id) }

// RequireOwnLevel refuses the peers below wire.OwnFeatureLevel.
//
// Deprecated: Use RequireLevel.
func (l *Links) RequireOwnLevel() { l.RequireLevel(wire.OwnFeatureLevel) }
