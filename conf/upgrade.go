package conf

import "errors"

// UpgradeFinish says who finishes an upgrade, after which no node can go back to the earlier release.
type UpgradeFinish string

const (
	// UpgradeFinishAuto lets the nodes finish as soon as all members run this release.
	UpgradeFinishAuto UpgradeFinish = "auto"
	// UpgradeFinishManual holds the upgrade of the whole cluster until rondo admin ring finish-upgrade.
	UpgradeFinishManual UpgradeFinish = "manual"
)

// UpgradeAccept names a release to which the operator accepts an upgrade that cannot be undone. It is no plain yes, because the setting may
// stay in a file until the next such upgrade.
type UpgradeAccept string

const (
	// UpgradeAcceptNone accepts no such upgrade.
	UpgradeAcceptNone UpgradeAccept = "none"
	// UpgradeAcceptThis accepts the upgrade to this release.
	UpgradeAcceptThis UpgradeAccept = "0.10"
)

// ErrUpgradeHeld refuses the data of an earlier release, because the operator has asked for a way back.
var ErrUpgradeHeld = errors.New("the upgrade to 0.10 cannot be undone, but upgrade.finish is manual, or an earlier manual upgrade is unfinished. " +
	"The data is intact, and the earlier release can still open it. " +
	"To accept the upgrade, set upgrade.accept: 0.10 on every node, best as the variable RONDO_UPGRADE_ACCEPT=0.10, which the earlier release ignores")

// AcceptsUpgrade reports whether the operator has accepted that the upgrade to this release cannot be undone.
func (c Config) AcceptsUpgrade() bool { return c.UpgradeAccept == UpgradeAcceptThis }

// CheckUpgrade returns ErrUpgradeHeld unless a node with these settings may convert the data of an earlier release.
// held says that the data has the hold of an unfinished manual upgrade.
func (c Config) CheckUpgrade(held bool) error {
	wantsWayBack := held || c.UpgradeFinish == UpgradeFinishManual
	if wantsWayBack && !c.AcceptsUpgrade() {
		return ErrUpgradeHeld
	}
	return nil
}
