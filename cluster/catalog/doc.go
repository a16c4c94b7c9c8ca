// Package catalog replicates a small set of named records to every member of a cluster: state that belongs to the whole cluster and is no
// key, such as function libraries, users and ring-wide settings.
//
// The records form a last-writer-wins map with tombstones (Shapiro et al., "A comprehensive study of Convergent and Commutative
// Replicated Data Types", 2011). Two members get in sync by an exchange, after which each has the later record of every name.
//
// Invariants:
//
//   - A node shows a record, to its users or to other nodes, only after the record is on its disk and its watchers have applied it.
//   - Change returns nil only after a majority of the partition owners has stored the change.
//   - A change with a later stamp has seen every change for which Change returns nil, except in Revoke without a majority.
//   - The records of one change are stored and sent together.
//   - A tombstone is dropped only for a later record or a later Clear, so an old copy never brings a record back.
//
// The stored catalog and the messages use these bytes:
//
//	stored   = 1 | records
//	records  = uvarint count | (header | uvarint length | value)*      ascending by kind and name
//	index    = uvarint count | header*
//	header   = kind u8 | uvarint length | name | stamp u64 | sum u64   sum: of the value; 0 for a tombstone
//
//	compare  = 1 | digest of the sender's index   ->  0 if the digests are equal, or 1 | index
//	transfer = 2 | index | records                ->  2 | records
//	lock     = 3 | node u64 | stamp u64           ->  4 | verdict u8 | the latest granted stamp u64
//	unlock   = 4 | node u64 | stamp u64           ->  4 | verdict u8 | 0 u64
//	listed   = 5 | kind u8                        ->  5 | uvarint length | marker | uvarint count | (uvarint length | name)*
//	                                              or  3 | error text, as the answer to any message, also to an unknown one
//
// Writers take turns by the locks of a majority. Every change rewrites the stored catalog, so it suits data that is small.
// See docs/design/membership.md#the-catalog.
//
// # Exchanges, timeouts and purges
//
// A record has a kind, a name, a stamp, and a value or a tombstone. The later stamp wins, and then the greater checksum. A tombstone under
// the empty name deletes all earlier records of its kind.
//
// Two nodes compare a digest, and exchange the records that differ. A node syncs and applies records before it shows them. Each node
// exchanges with a random member every second. It exchanges with all members at its start, when a member returns, on a ring change, and
// before it lists functions or rejects an unknown function.
//
// A change that timed out may still spread. A repeated command for a user therefore writes its record again. A change of settings or users
// also times out if any member cannot store it. If two libraries define one function after a timeout, the library whose name sorts first
// serves it.
//
// Deletions are purged when a kind has more than 256, and they outnumber its other records. The writer then stores the empty-name tombstone
// and rewrites the remaining records. This needs every member, because a deleted user's record must stay while any configuration file lists
// that user.
//
// A node imports the libraries of a 0.2 directory like a FUNCTION RESTORE ... FLUSH at their stamp.
//
// # Settings and users
//
//   - The default user has separate records for its passwords and its rights, so either can stay with the files.
//   - Redis Cluster tools repeat ACL SETUSER on each node, and a second run could fail or add a selector twice. A record keeps its
//     command's checksum, so other nodes ignore the repetition.
//   - A new user gets a random number. So a node that learns of a deletion and a new user of the same name at once still closes the old
//     connections.
//   - A node skips an unknown setting. A user that the node cannot decode cannot log in.
//   - Keyspace rules change at different moments on different nodes. So a change of cache or conflict is refused while a member is
//     unreachable.
//
// A node stores a salted fingerprint of each configured value. A value that differs at the next start is an *edit*, and replaces an
// overriding record. File times cannot be trusted, so the node rereads its file and renews the fingerprint whenever the record changes. An
// edit therefore never undoes a later command. A missing value is no edit, because a start without the file must not remove the password. A
// restore and --recover-access delete the fingerprints.
package catalog
