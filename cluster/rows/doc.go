// Package rows reads and writes the rows of one partition on one node. It loads what an operation asks for (object.ReadSet) into key
// states, and turns changed key states into writes. It is pure: rows, the clock and the batch come from its Host.
//
//	Store.Load ── the operation is evaluated, or rows of a replica are merged ── Key.Put
//
// A key has a key row. The elements of a small collection are packed into it, and those of a larger one have rows of their own, which follow
// the key row in the store. The summaries in the key row give the number and the type of the elements, and Put keeps them up to date.
// A large string has a row of its own too, which is loaded only on demand (detached.go).
//
// This is the only package of the cluster that knows data types. A type whose elements are read by more than their names has an index
// (index.go): lists by position, sorted sets by score and rank.
//
// A Store caches where the live elements of some keys are (edge.go, gap.go), how many lie in each block of an index, and which changed recently. All of
// that is in memory only, and Reset may drop it at any time.
//
// The package sends no messages and counts no quorums: see package dynamo.
//
// docs/design/collections.md explains runs, bulk writes, windows, ranks and gaps. docs/design/rows.md explains large strings, and
// docs/design/streams.md#trimming the checkpoints of streams.
package rows
