// Package keyspace counts and lists keys: DBSIZE, SCAN, KEYS and RANDOMKEY, and the same for one slot.
//
// A Reader finds the keys that reads at a consistency level find. It trusts a result on which enough replicas for the level agree, and
// reads the remaining keys one by one. A walk compares pages of keys, and a census compares counts and digests of names. The design is
// in docs/design/collections.md. A standalone node reads only its own rows and counts.
//
// A Measurement adds up the keys and their sizes by database and prefix. The design is in docs/design/administration.md.
//
// A cursor is slot << object.HashBits | key hash. Rows sort by slot, database and key hash, so a cursor needs no state and is valid on every node.
// The cursor of a cluster client also says which slots of other nodes its scan lists: see breadth.
package keyspace
