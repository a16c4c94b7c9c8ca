// Package backups tests backups to a repository with real processes: under load, with kills of nodes and of the S3 server, with damage, and
// beside a prune.
//
// The short form uses a directory only. make backups also uses SeaweedFS, which the variable WEED or PATH names.
//
// The tests named TestArchive restore the continuous backup to chosen times. SEED sets their random choices. ARCHIVE_WRITES, ARCHIVE_TIMES,
// ARCHIVE_ELEMENTS and ARCHIVE_ROUNDS set their sizes.
//
// TestUnattendedCluster takes a cluster with a schedule through an outage, a replacement and two restores. It needs SeaweedFS.
//
// RESTORE_KEYS is the number of keys in TestRestoreOntoOtherSizes.
// TestRestoreOfOldRelease builds the last release from the git history, unless UPGRADE_FROM names a binary.
package backups
