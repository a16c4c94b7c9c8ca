// Package bulkload sends the stored rows of a partition to a new owner, which ingests them as sorted tables. See "Load" in docs/design/membership.md#moving-a-partition.
//
//	Loader.Question ──> Source.Answer ──> Loader.Take ──> object.Table, transfer.LoadBatch
//
// Invariants:
//
//   - All rows of a key come from one snapshot.
//   - The rows before the stored position are complete and counted. A Loader first deletes the rows and journal entries from that position on.
//   - No row keeps the local field Own.
//
// The work is done outside the partition's lock. The package has no clock, network or goroutine: its driver carries and paces the messages.
package bulkload
