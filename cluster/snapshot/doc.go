// Package snapshot reads all keys of a cluster as they were at one moment. docs/design/export.md#the-snapshot gives the reasons.
//
// The node that wants a snapshot leads all members through the same steps. Each member then keeps a snapshot of its own store, and a
// [Reader] merges the rows of enough replicas of each partition:
//
//	open ──> hold flushes ──> pause ──> quiet ──> copy ──> resume ──> read ... ──> close
//
// Invariants:
//
//   - No member copies before all members are quiet, and no member resumes before all members have copied.
//   - A member gives up its snapshot, and ends its pause, when the leader falls silent.
//   - A Reader holds one page of each replica, and one string. It never holds a collection.
//
// The bytes of ask.Snapshot:
//
//	question  step u8 | id u64 | read: the engine key of the first row
//	answer    open, resume: epoch u64 | (node u64)*, the members that the node reaches
//	          read:         uvarint n | n * (db u8 | tombstone) | (key | row)* | the empty key | the key behind the page
//
// A tombstone is hlc u64 | node u64 | incarnation u64. Keys and rows are uvarint len | bytes.
package snapshot
