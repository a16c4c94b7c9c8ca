// Package rights decides whether a user may run a command, by the rules of Redis 7.0's ACL: https://redis.io/docs/management/security/acl/
// It adds the rules for databases of Valkey 9.1.
//
// [Rights] are one or more selectors. A selector has rules for commands, patterns of keys, patterns of channels, and databases. A command
// is allowed if one selector allows all of it: each database, the command, each key and each channel.
//
// Rules for commands are kept as the list that was given, and the last rule that matches decides. So a category also covers the
// commands that a later build adds to it.
//
// Rights never change once they are made, so goroutines may share them. They are encoded in these bytes, for the catalog and for scripts
// that run on other nodes:
//
//	rights   = count | selector ...                    the root selector first
//	selector = flags u8 | count | rule ... | count | key ... | count | channel ... | [count | database u32 ...]
//	flags    = 1 all commands unless a rule says otherwise, plus 2 all keys, plus 4 all channels, plus 8 databases follow
//	rule     = allows u8 | name | first argument       the name of a category begins with @; an empty argument is none
//	key      = access u8 | pattern                     access: 1 read, plus 2 write
//	name, first argument, pattern, channel = uvarint length | bytes; counts are uvarints
//
// The package knows nothing of passwords and connections: see package acl.
package rights
