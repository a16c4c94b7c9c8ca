// Package bloom keeps a scaling Bloom filter in element rows. It is pure: it reads an object.KeyState and writes an object.Mutation.
//
// A filter is a list of layers, each with a share of the error rate. A layer is an array of blocks, and all bits of an item are in one
// block. So an item costs one row of each layer. docs/design/bloom.md has the reasons and the rules for a split.
//
// The sub of a layer describes the layer completely, and its value is a counter of its items:
//
//	+----+-----------------+---------------+-----------+--------------+------------+-----------+-------------+
//	| 10 | ^error rate f64 | expansion u16 | level u16 | capacity u32 | blocks u32 | hashes u8 | creator u64 |
//	+----+-----------------+---------------+-----------+--------------+------------+-----------+-------------+
//
// The value of a block is its 256 bytes, which merge by union. A block without a row has no bit set.
//
//	+----+-----------------------------+-----------+
//	| 11 | XXH3 of the layer's sub u64 | index u32 |
//	+----+-----------------------------+-----------+
//
// A dump holds rows in the order of their subs. A chunk of BF.SCANDUMP is a dump of some rows.
//
//	+------------+---------------------------+--------------------------+------------+
//	| "RONDOBF1" | layer's sub, count u64 .. | block's sub, its bits .. | CRC-32 u32 |
//	+------------+---------------------------+--------------------------+------------+
//
// Numbers are big-endian. Invariant: an operation that writes a block also writes its layer, so no clear leaves the block alone.
package bloom
