// Package inventory derives a partition's counts and indexes from its writes, as side rows for the same batch. So a start reads no data rows.
//
// Invariants, except for the Range that is being scanned:
//
//   - The totals of a slot and database are the sum over its stored key rows. Deferred rows do not count.
//   - Each row with an expiry has an entry for that time. An entry without such a row is harmless.
//   - Each key with leftover rows has an entry, and so does each key with a deferred row.
//   - The filter of counters has each key whose row has totals.
//
// The rows, where first is the partition's first slot and all numbers are big-endian:
//
//	'f' first                       state: flags u8 | databases 0 to 15 u16 | end slot u16 | deferred rows varint ? | counters uvarint ? |
//	                                databases 0 to 63 u64 ? | databases 64 to 127 u64 ? | next key | crc32c u32
//	'f' slot db                     totals: keys, expires, bytes as varints | digest u64 | crc32c u32
//	'e' first 00 ms u64 row key     the row expires
//	'e' first 01 row key            the key may have leftover rows
//	'e' first 02 row key            the key has a deferred row
//
// The package is pure. Its driver stores each Batch, and then calls Commit. docs/design/storage.md gives the reasons.
package inventory
