// Package acl holds the users of a node, replicates their changes through the catalog, checks their passwords, applies the modifiers of ACL SETUSER, and keeps ACL LOG.
//
// [Users] is shared by all connections, and each connection has a [Login]. A [User] never changes: [User.Modified] returns a copy.
// Package rights decides what a user may do. The handlers of the ACL commands are in package server.
package acl
