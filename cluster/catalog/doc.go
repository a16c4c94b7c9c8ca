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
//	                                              or  3 | error text, as the answer to either message
//
// The catalog is no consensus protocol: two changes of one name at the same time both succeed, and the later stamp wins. Every change
// rewrites the stored catalog, so it suits data that is small and rarely changes. See docs/design/catalog.md.
package catalog
