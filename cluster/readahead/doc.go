// Package readahead waits for the disk before a partition is locked, so that the step under the lock finds its blocks in the page cache.
//
// A client's goroutine waits by itself, in a Warmer. A peer's message waits in a Pool, because its link has other messages to deliver.
// Under the lock, a Reader refuses the reads that would wait for a storage tier.
//
// Invariants:
//
//   - No row that is read ahead enters the row cache, since a write may come before the lock.
//   - The messages that name one key leave a Pool in the order in which they came.
//
// See docs/design/node.md, "Reads from the disk".
package readahead
