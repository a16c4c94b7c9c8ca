// Package userlist makes one list of users and passwords from the configurations of a cluster's nodes. The list is a record of the catalog.
// Commands override its users with other records, which package acl keeps.
//
// A node adds to the list in two ways:
//
//   - At its first start, a founder stores its configuration as an offer. The first list is the [Merge] of the offers.
//   - At a later start, a node applies the [Edits] that it finds by comparing its configuration with its [Memory].
//
// Invariants:
//
//   - A configuration that has not changed never changes the list.
//   - An edit replaces no change that its node has missed, and does not repeat an edit that the cluster has replaced.
//   - A value that configurations merely lack is removed only when every member has started without it.
//
// The package does no I/O, and reads no clock. See docs/design/access.md#users-in-a-cluster.
package userlist
