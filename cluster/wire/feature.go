package wire

// FeatureLevel says which additions to the protocol a node understands. Each level includes all lower levels. Nodes exchange their
// levels in the handshake of package peer. Values are permanent: append only.
type FeatureLevel uint16

// The feature levels. docs/design/network.md#feature-levels says which additions need a new one. Levels 1 to 7 are reserved: they
// belong to releases before 0.8. The zero value says that no level is known.
const (
	// FeatureLevel8 is the level of release 0.8, and the lowest that gets a link.
	FeatureLevel8 FeatureLevel = 8
	// FeatureLevel9 has everything that release 0.8 cannot read, or would leave stale. Code asks for it with UpgradeFinished.
	FeatureLevel9 FeatureLevel = 9
	// OwnFeatureLevel is the level of this build.
	OwnFeatureLevel = FeatureLevel9
)

// CommonLevel returns a level that every member of a cluster has. It never falls, and must not block. nil stands for OwnFeatureLevel.
type CommonLevel func() FeatureLevel

// UpgradeFinished reports whether all members run this release, so that no node can go back to 0.8. Until then, a node stores and sends
// nothing that 0.8 cannot read or would leave stale. Once it is true, it stays true, also after a restart.
//
// A node must read the new forms in any case, because another member may finish first.
func (c CommonLevel) UpgradeFinished() bool { return c == nil || c() >= FeatureLevel9 }
