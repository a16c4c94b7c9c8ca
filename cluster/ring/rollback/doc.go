// Package rollback recognises a node that runs from an old copy of its data directory, which could bring deleted keys back.
//
// Every member of a repair round syncs its checkpoint before any owner purges tombstones. So a member whose checkpoint is below that of a
// round which has purged has lost synced data. docs/design/repair.md#rollback-detection has the reasons and the limits.
//
// Invariants:
//
//   - A checkpoint is required of a member only after that member has synced it, or a later one.
//   - A node announces its own checkpoint only after it has synced it.
//   - A node that was found rolled back stays so, also after a restart, unless the operator accepts the loss.
//
// The bytes, big-endian:
//
//	checkpoint   epoch u64 | time u64
//	record       node u64 | own checkpoint | required checkpoint | members ?   on the disk
//	status       own checkpoint | required checkpoint | latest checkpoint | members ?   between nodes
//	members      count u16 | (node u64 | required checkpoint | latest checkpoint) ...
//
// This package is pure. Its driver stores records, carries statuses and stops the node.
package rollback
