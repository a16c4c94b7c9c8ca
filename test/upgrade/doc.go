// Package upgrade tests this build against the data and the processes of earlier releases.
//
// TestOldDirectories and TestStoppedCluster start this build on the data directories in testdata, which earlier releases have written.
// TestOldBackups and TestOldRange restore the backups in testdata.
//
// TestRollingUpgrade replaces the nodes of a cluster of release 0.8 one by one, while clients write, read and run transactions at QUORUM
// through all nodes. No acknowledged write may be lost. The change feed must have the writes of both releases.
// A command may fail only during a restart, and only with a broken connection, TIMEOUT, UNAVAILABLE or LOADING.
// TestPlacementAfterUpgrade upgrades nine nodes under the same load, and then limits their peers.
// TestGoBack returns nodes to 0.8 under the same load, before the upgrade is finished. TestHeldUpgrade returns all nodes, and restores a
// backup of each phase.
// The other tests run 0.8 too, and check which nodes are refused, and that settings and backups work during the upgrade.
//
// With -short, only a short TestRollingUpgrade and the tests of release 0.3's data run.
//
// Release 0.8 is built from the git history into bin/releases, so a shallow clone is not enough. These variables name other binaries:
//
//	UPGRADE_FROM        a build of ba8e1206, which is release 0.8
//	UPGRADE_OLD_BUILDS  a directory with builds of older commits, for TestTooOld* and TestMakeFixtures; see testdata/README.md
package upgrade
