// Package rowcache keeps recently used rows in memory, bounded by bytes. It copies rows in and out, and keeps them outside of the
// garbage-collected heap: a million rows cost the collector nothing, and the bound is what the process really uses.
//
// The cache is cut into shards, each under its own mutex. A shard is an open-addressing index of 8 bytes a slot over two rings of
// records, the window (a tenth) and the main ring:
//
//	index slot    tag u32 | location u32        0 = empty; home = tag & mask, linear probing; location = unit + 1
//
//	        +---------+------------+------------+-----------+--------+----------+-----------+-----+-----+---------+
//	record  | tag u32 | rowLen u16 | keyLen u16 | units u16 | ref u8 | state u8 | since u32 | key | row | padding |
//	        +---------+------------+------------+-----------+--------+----------+-----------+-----+-----+---------+
//
// A unit is 16 bytes. Records never wrap: a record of padding fills the end of a ring. Records leave in the order in which they
// came; replaced ones are dead and are skipped, or compacted away (compact.go).
//
// Which rows stay is decided as in W-TinyLFU (Einziger, Friedman, Manes: "TinyLFU: A Highly Efficient Cache Admission Policy",
// 2017). A new row enters the window. When it leaves the window, it enters the main ring only if a 4-bit count-min sketch has seen
// it more often than the row that would have to go. Both rings are clocks where the paper has LRU lists, so a hit moves nothing:
// each record has a reference count of two bits, and a record that was hit goes round once more. The sketch is not kept until a
// shard is half full, since it would cost every hit a miss of the processor's cache.
//
// A row of 4 KiB or more must also pass that test before it enters the window of a full cache.
//
// A Loan adds memory that can be taken back at any time (annex.go).
//
// A row may have a parent, as the elements of a collection have. All children of one are forgotten at once, by a number that each
// record's since is compared with (children.go).
//
// There is no goroutine and no buffer: every call leaves the shard consistent. Of absent keys the cache remembers those
// whose rows were deleted while it had them. It is never the only place of a row.
package rowcache
