// Package load sends the stored rows of a partition to a new owner, which ingests them as sorted tables. See "Load" in docs/design/membership.md#moving-a-partition.
//
//	Loader.Question ──> Source.Answer ──> Loader.Take ──> object.Table, dynamo.LoadBatch
//
// Invariants:
//
//   - All rows of a key come from one snapshot.
//   - The rows before the stored position are complete and counted. A Loader first deletes the rows and journal entries from that position on.
//   - No row keeps the local field Own.
//
// The work is done outside the partition's lock. The package has no clock, network or goroutine: its driver carries and paces the messages.
//
// # Steps
//
//  1. The source sends pages of up to 1 MB. All rows of a key come from one snapshot, because a key row describes its elements. The source
//     removes the local field Own, which names its own counter entry or actor.
//  2. The new replica adopts the source's clock, purge watermark and database tombstones.
//  3. It ingests a table for every 64 MB, and derives counts, expiry entries and journal entries. Less than 4 MB is stored by ordinary
//     writes.
//  4. It stores its position at a key boundary. After a failure it deletes everything beyond that position, and continues with any source.
//
// An aborted or damaged load is deleted without a handover, since the node has acknowledged none of its rows. The load is skipped if the
// node still has rows of the partition, or if the plan accepts data loss. Loading saves little while journals name most rows, as after an
// import.
package load
