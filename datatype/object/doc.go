// Package object defines Rondo's rows: what a key is made of, how writes are ordered, how two versions of a row are merged, and the
// bytes of rows and of their keys. It is pure: no I/O, no clock, no randomness; time comes in as stamps.
//
// One principle: the outcome is that of running all operations in the order of their stamps. A Stamp is (hlc, node, incarnation),
// ordered by these in turn. A key row is a set of fields that are merged one by one; the greater stamp wins. A tombstone is a stamp
// up to which everything of a key, or of a database, is dead. Each element of a collection has a row of its own: its latest write,
// or a tombstone.
//
// An operation reads a View of its keys and returns a Mutation: changes without stamps.
//
//	Apply     puts a stamped change on the rows
//	Merge     brings two versions of the rows together
//	Digest    a keyed hash, equal where rows are equal
//	Shadows   whether the write of another node covers a blind write
//	Collect   removes what is dead for good
//
// # Keys of rows
//
// Big-endian, so that a partition, a slot and a leaf of a hash tree are each one contiguous range:
//
//	+-----+----------+-------+-----------+------------------+------+-----+
//	| 'd' | slot u16 | db u8 | key hash u40 | uvarint len(key) | key  | sub |   a row of a key
//	+-----+----------+-------+-----------+------------------+------+-----+
//	| 'd' | slot u16 | db u8 |                                            the database row of the partition that
//	+-----+----------+-------+                                            begins at slot: its tombstone
//
// The key hash is the top 38 bits of SipHash-2-4 of the key under the cluster's secret. So slot<<38|key hash is a position from which
// any node can continue a SCAN. An empty sub is the key row; any other begins with a type byte: 1 hash field, 2 set
// member, 3 zset member, 4 zset score, 5 list element, 6 stream entry, 7 stream state, 8 string page, 9 JSON member, 10 filter layer,
// 11 filter block. type.go has the tables of the types and of these bytes. The sub 00 01 is a detached string (detached.go), and the
// sub 00 00 a deferred overwrite (deferred.go).
//
// # Rows
//
// The row of a key:
//
//	+-----------+---------+-----------+----------+-------+----------+--------+---------+--------+------+-----+----------+-------+-------------+
//	| format u8 | kind 1  | flags u16 | at u64 ? | value | replaced | expiry | tombst. | totals | seen | own | siblings | value | crc32c u32  |
//	|     1     |   u8    |           |    ms    | stamp |  stamp   | stamp  |  stamp  |        |      |     |          |       | of all that |
//	+-----------+---------+-----------+----------+-------+----------+--------+---------+--------+------+-----+----------+-------+-------------+
//
// Flags say which fields are there, and which stamps can be derived from the value's: a plain SET writes its expiry at the value's
// stamp and its tombstone just below, so neither takes room. A stamp is hlc u64, node u64, incarnation u64. Totals and seen are a
// u32 count and their entries sorted by name, stamps last. The value is a base as int64, the string's bytes, or the length
// of a detached string as u64. A carried expiry has the number of wide eras as u8 behind its stamp, or else a zero byte and an EraID as u16.
// Siblings are
//
//	+---------+-----------+-------------------------+-----------+-----------------------------------------------+
//	| updated | count u32 | actor stamp, seq u64 .. | count u32 | actor stamp, seq u64, stamp, length u32, bytes |
//	|  stamp  |           | the context, by actor   |           | the values, by dot                 ..         |
//	+---------+-----------+-------------------------+-----------+-----------------------------------------------+
//
// The field own, and the flag that element rows may be stored, are local: rows are sent without them.
//
// The row of an element; the 8 bytes are replaced's hlc where its node and incarnation are the stamp's:
//
//	+-----------+---------+-----------+-------+--------------------+-------------+------------+
//	| format u8 | kind 2  | flags u16 | stamp | replaced ?         | value       | crc32c u32 |
//	|     1     |   u8    |           |  24   | 8 bytes or 24      | no tombstone |            |
//	+-----------+---------+-----------+-------+--------------------+-------------+------------+
//
// An element that counts or expires has the row of a key in place of this one, without siblings and elements. A union element
// with several versions has the row of a key with nothing but siblings: see union.go.
//
// Each row has one encoding; every other is refused.
//
// docs/design/rows.md has the rules for merging, and their reasons.
//
// # The budget of an operation
//
// A command that builds far more than it reads must announce its result with Mutation.Fits. A command that replaces a collection calls
// Mutation.Fold, to make a bulk write.
package object
