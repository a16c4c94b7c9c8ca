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
//	                                              or  3 | error text, as the answer to any message, also to an unknown one
//
// Writers take turns by the locks of a majority. Every change rewrites the stored catalog, so it suits data that is small.
// See docs/design/membership.md#the-catalog.
package catalog
