// Package upgrade tests this build against the data and the processes of earlier releases.
//
// These tests open the archives in testdata, which earlier releases have written:
//
//	TestOldDirectories   a store of each earlier format
//	TestStoppedCluster   the clusters of releases 0.2 to 0.7
//	TestEndedCluster     three clusters of release 0.9: stopped, held in an unfinished upgrade, and killed under transactions
//	TestOldBackups       a backup of each earlier version of the manifest
//	TestOldRange         the repositories with a restorable range
//
// The other tests run release 0.9, which cannot share a cluster with this build.
//
// TestUpgradeUnderLoad upgrades three nodes while clients write, read and run transactions at QUORUM through all nodes. The nodes restart
// together, are killed together, or restart one by one. No acknowledged write may be lost, no transaction may be torn, and the change feed
// must have the writes of both releases. A command may fail only until all nodes run this build and have recovered, and only with a broken
// connection, TIMEOUT, UNAVAILABLE or LOADING. TestRangeOutlastsUpgrade takes a continuous backup through the same three upgrades.
// TestPlacementAfterUpgrade upgrades nine nodes under the same load, and then limits their peers.
//
// TestHold checks that upgrade.finish: manual, or a stored hold, needs upgrade.accept. TestWayBack checks the ways back to 0.9.
// Further tests have members that return late or never, and nodes that join or found a cluster of the other release.
//
// With -short, the suite opens some data of releases 0.3 and 0.9, upgrades one by one under a light load without large keys, and checks
// one hold and the settings.
//
// Release 0.9 is built from the git history into bin/releases, so a shallow clone is not enough. These variables name other binaries:
//
//	UPGRADE_FROM        a build of 67accb8a, which is release 0.9
//	UPGRADE_OLD_BUILDS  a directory with builds of older commits, for TestMakeFixtures; see testdata/README.md
package upgrade
