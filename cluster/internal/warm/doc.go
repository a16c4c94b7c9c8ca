// Package warm waits for the disk before a partition is locked, so that the step under the lock finds its blocks in the page cache.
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
//
// # Reading ahead
//
// Reading ahead begins when a read has waited for the disk, and ends after 256 operations without a wait.
//
// Peers' messages wait in a pool of goroutines, in order for each key and register. The link's reader blocks at 64 MB, at 16,384
// messages, or after a second without progress.
//
// When reads miss the page cache, a pipeline requests the blocks of 16 commands together.
//
// # Reads from the tier
//
// A pipeline fetches the first keys of its next 128 commands together. It commits its earlier writes before it waits, because other
// clients' reads wait for them.
//
// Pebble cannot say which blocks a scan will need. So a read that may be cold runs on another goroutine, and is refused if it makes no
// progress for 2 ms while the tier is being read. It goes on in the background, a scan to four times its bytes. The same rows are never
// refused twice.
//
// A rehearsal loads an operation's rows one key at a time, and unlocks the partition after each refusal. It evaluates an operation that
// may find more rows, such as a script, and stores nothing.
//
//   - On a standalone node, a refusal ends the operation's run. The node unlocks, rehearses, and runs the operation again.
//   - In a cluster, a step cannot start again. So the coordinator first rehearses a copy of the operation, and each replica the ranges that
//     it is asked for, also for hot keys.
//   - At QUORUM or above, a script does not wait for a cold undeclared key. It starts again with two-phase commit, which fetches keys
//     together.
//
// A copy is evaluated only up to 64 KiB of arguments, and for 300 ms of a script's running time. It misses the rows that depend on chance,
// on the time, or on a write that comes in between. A read of a whole paged string is not rehearsed.
package warm
