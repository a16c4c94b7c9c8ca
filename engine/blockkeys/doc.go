// Package blockkeys records which keys have rows in each block of a table, so that a read of one key can skip the other blocks.
//
// The record is a block property of Pebble. It is stored in the table's index, which stays local when the blocks move to the storage tier:
//
//	property   count uvarint | count times: hash u16 of a key row | runs
//	run        hash u32 of the key row | length u8 | first sub | length u8 | last sub, empty if it equals the first
//
// A run stands for the block's elements of one key and one kind. Its subs are cut to 24 bytes. A hash is the low bits of the XXH64 of
// the key row's engine key, big-endian. An empty property matches every read. Whole tables and blocks of the index have that property.
//
// Invariant: a Filter accepts every block that has a row or a point deletion in the Filter's range. Range deletions are not stored in
// these blocks, and Pebble applies them whatever a Filter says. No block of a table without the property is skipped.
//
// # False matches
//
// With 30 keys in a block, a new key matches 1 in 200,000 times after the table's filter, for each remote level. A scan that includes the
// key row has no filter, and matches 1 in 2,000 times. With 30 collections in a block, the rate of a run is under 1 in 100 million.
//
// Older releases ignore the property, and a store without a tier does not write it.
package blockkeys
