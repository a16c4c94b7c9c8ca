// Package archive describes the continuous backup: the writes that nodes have uploaded, and the times to which they can restore a backup.
// It is pure. docs/design/backup.md#the-archive has the design.
//
// Each node uploads numbered segments, and keeps one Report up to date. Before compression and encryption, a segment is:
//
//	segment = 1 | (hlc u64 | node u64 | uvarint length | payload)*     the records of package outbox
//
// Invariant: if a report vouches for a time, the repository has every write that the node had stored or voted for at that time.
//
// The package reads no repository, and merges no rows.
package archive
