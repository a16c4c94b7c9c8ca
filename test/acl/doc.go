// Package acl compares Rondo's ACL with that of redis-server 7.0. `make acl` runs its full form.
//
// Both servers get the same random modifiers of ACL SETUSER, some of them wrong. The replies must be equal, and ACL GETUSER and ACL LIST
// must mean the same. Then both judge random commands by ACL DRYRUN, with equal replies. The commands are those that both servers
// have, with arguments made from Redis's COMMAND DOCS, and sometimes damaged.
//
// Every fifth user also runs its commands: plainly, in MULTI, at an EXEC after its rights have changed, and in scripts. Denials and
// ACL LOG must be equal. All of this is done on a standalone node, and through the forwarding port of a ring of three.
//
// The rules for databases are compared with the Valkey 9.1 that VALKEY names: by the stories in testdata, by every command in a forbidden
// database, and by random users. On a cluster the stories run at each node, so that most keys belong to another node.
//
//	ACL_DECISIONS   of ACL DRYRUN, on the node and again on the ring (100000; 3000 with -short)
//	SEED            other users and commands
package acl
