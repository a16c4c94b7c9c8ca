// Package upgrade tests this build against real builds of earlier commits. With -short, only a short TestRollingUpgrade runs.
//
// TestRollingUpgrade replaces the nodes of a cluster of 010f5807 one by one while clients write and read at QUORUM through all nodes.
// No acknowledged write may be lost.
// A command may fail only during a restart, and only with a broken connection, TIMEOUT, UNAVAILABLE or LOADING.
//
// TestSettingsAndUsersDuringUpgrade changes ring-wide settings and users while some nodes are old.
//
// TestNewTypesWaitForTheUpgrade tries every way to create a JSON document or a Bloom filter beside older members.
//
// TestSkippedRelease and TestStoppedClusterSkipsRelease start this build in a cluster of c0c2524, which is too old for a link.
//
// TestOldDirectories lets the build of each store format write keys, stops or kills it, and reads the keys with this build.
//
// The old commits are built from the git history into bin/releases, so a shallow clone is not enough.
// These variables name binaries to use instead:
//
//	UPGRADE_FORMAT1  a build of 933ea77
//	UPGRADE_FORMAT2  a build of 607398c
//	UPGRADE_FORMAT3  a build of c0c2524
//	UPGRADE_FORMAT8  a build of 010f5807; and likewise for the formats 4 to 7, and 10
package upgrade
