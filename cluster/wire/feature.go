package wire

// FeatureLevel says which additions to the protocol a node understands. Each level includes all lower levels. Nodes exchange their
// levels in the handshake of package peer. Values are permanent: append only.
type FeatureLevel uint16

// The feature levels. docs/design/network.md#feature-levels says which additions need a new one. A level is the minor number of its release.
// The zero value says that no level is known.
const (
	// OwnFeatureLevel is the level of this build.
	OwnFeatureLevel FeatureLevel = 10
	// OldestFeatureLevel is the lowest level that gets a link. A release that upgrades one node at a time leaves it at the previous level.
	OldestFeatureLevel FeatureLevel = 10
)
