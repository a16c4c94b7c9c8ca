// Package logfs is the file system between Pebble and the disk. It decides when logs are synced and removed, and it stops the store after a
// failed write.
//
// Invariants:
//
//   - After the first failed write or fsync, the Latch holds an error for good, and no fsync is repeated.
//   - Logs are synced in the order of their numbers, and a table is synced only after the logs of its rows.
//   - A log that Pebble removes stays on the disk until KeptLogs releases it, because the write buffer may have the only other copy of its rows.
//   - Nothing that Pebble calls under its commit lock waits for the disk, except the sync that Options.SyncWrites asks for.
//
// The package starts no lasting goroutine. Its owner calls Sync, WriteBack, Prepare and RemoveUnneeded in the background.
// It does not read logs or tables: see package damage.
//
// # Syncs
//
// Only one goroutine syncs a log at a time, because only one of two concurrent fsyncs would see the error. The first sync of a log also
// syncs its directory entry. Pebble would do that under its commit lock, which stops all writes.
package logfs
