// Package receipt keeps the replies of recent forwarded writes, so that a node can learn what became of its client's write after the primary has
// died. docs/design/replication.md#recovery has the protocol.
//
// Receipts are written for many operations and read for very few. So a Log is two buffers that are appended to, and has no index. Each record follows
// a link to the previous record of its partition. A search follows these links until it reaches records that are older than the write.
//
//	link   = offset u32 | the latest stamp in the buffer so far, hlc u64
//	record = partition u16 | origin: node u64, incarnation u64, id u64 | primary u64 | last hlc u64 | length u32 | reply
//
// A receipt with a large reply is kept apart, and its record has no primary and no reply. So large replies do not move the horizon.
//
// Invariant: a Log has a record of every receipt that it was given with a stamp above its horizon.
//
// Receipts are in memory only. A restarted node has the time of its start as its horizon, and so says that it does not know.
package receipt
