// Package merge makes one store from all members of a backup, with all slots or some of them. docs/design/backup.md#restoring-a-running-cluster has the design.
//
//	repository ──> a few tables of one member ──> engine.CopyReader ──> rows and hints ──> rows.Key.Put ──> the new store
//
// Invariants:
//
//   - The store has every version of the wanted slots that any member had, as a row or as a hint.
//   - With a Replay, it also has the archived writes of that period, and each transaction is whole or absent.
//   - The order of the members and records does not change the data.
//   - No store is made if no owner of a wanted partition has a complete copy.
//   - Only one member is open at a time, and only a few of its tables are on the disk.
//
// The package does not choose a ring, and does not read registers.
package merge
