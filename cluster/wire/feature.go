package wire

// FeatureLevel says which additions to the protocol a node understands. Each level includes all lower levels. Nodes exchange their
// levels in the handshake of package peer. Values are permanent: append only.
type FeatureLevel uint16

// The feature levels. docs/design/network.md#links says which additions need a new one.
const (
	// FeatureLevel0 is the level of commit 010f5807, which announces none.
	FeatureLevel0 FeatureLevel = 0
	// FeatureLevel1 is the first level that is announced.
	FeatureLevel1 FeatureLevel = 1
	// FeatureLevel2 has the messages of cheaper transactions.
	FeatureLevel2 FeatureLevel = 2
	// FeatureLevel3 compares journals, audits ranges of rows, and moves partitions as sorted rows.
	FeatureLevel3 FeatureLevel = 3
	// FeatureLevel4 has the data types that Redis keeps in modules. It is the level of release 0.4.
	FeatureLevel4 FeatureLevel = 4
	// FeatureLevel5 sends a copy of a forwarded write's messages and keyspace events through its client's node. It needs all members.
	// It is the level of release 0.5.
	FeatureLevel5 FeatureLevel = 5
	// FeatureLevel6 has batch frames, sums of elements, detached JSON markers and rules for databases. It is the level of release 0.6.
	FeatureLevel6 FeatureLevel = 6
	// FeatureLevel7 has narrow eras, the records of the outbox, and tracked keys. It is the level of release 0.7.
	FeatureLevel7 FeatureLevel = 7
	// FeatureLevel8 has the proofs and generations of links, and fences. It is the level of release 0.8, and the lowest that gets a link.
	FeatureLevel8 FeatureLevel = 8
	// FeatureLevel9 has everything that release 0.8 cannot read, or would leave stale. Code asks for it with UpgradeFinished.
	FeatureLevel9 FeatureLevel = 9
	// OwnFeatureLevel is the level of this build.
	OwnFeatureLevel = FeatureLevel9
)

// CommonLevel returns a level that every member of a cluster has. It never falls, and must not block. nil stands for OwnFeatureLevel.
type CommonLevel func() FeatureLevel

// AllHave reports whether this node may send and store the forms of a level. A node must read these forms in any case, because
// another member may learn the level first.
func (c CommonLevel) AllHave(level FeatureLevel) bool { return c == nil || c() >= level }

// UpgradeFinished reports whether all members run this release, so that no node can go back to 0.8. Until then, a node stores and sends
// nothing that 0.8 cannot read or would leave stale. Once it is true, it stays true, also after a restart.
func (c CommonLevel) UpgradeFinished() bool { return c.AllHave(FeatureLevel9) }
