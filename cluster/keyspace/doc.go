// Package keyspace counts and lists keys: DBSIZE, SCAN, KEYS and RANDOMKEY, and the same for one slot.
//
// Each partition is read at its primary. A standalone node is the primary of every partition, and runs the same code. The results show what the
// primaries store at the moment: they are no quorum reads.
//
// A cursor is slot << object.HashBits | key hash. Rows sort by slot, database and key hash, so a cursor needs no state and is valid on every node.
package keyspace
