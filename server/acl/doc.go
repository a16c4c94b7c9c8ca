// Package acl holds the users of a node, checks their passwords and rights, and applies the modifiers of ACL SETUSER.
//
// [Users] is shared by all connections, and each connection has a [Login]. The password of the default user is the setting
// requirepass, which callers pass in. The handlers of the ACL commands are in package server.
package acl
