// Package outbox keeps a record of each write until a reader has taken it. docs/design/feed.md explains the design.
//
// Every node that stores a client's write stores its record in the same batch. The node that has run the write is the record's owner.
// Each reader has a Section of the outbox, with one queue for each owner:
//
//	own queue      this node delivers the records in the order of their stamps, and deletes them; a barrier makes it wait for another owner
//	spare queues   this node deletes a record once its owner says that it is delivered
//	orphans        records that their owner has failed to deliver; this node delivers them in any order
//
// The bytes are:
//
//	key      'i' | reader u8 | owner u64, 0 for an orphan | hlc u64 | node u64
//	row      object.RowFormat | payload | crc32c u32
//	payload  (name | db u8 | key | value ?)*      of the feed; db + 0x80 announces the value; all but db have a uvarint length
//	         cut hlc u64 | parts u16 | (slot u16 | row)*      of the archive; the rows are those of package wire
//	value    (name | bytes)*      further fields of the event's entry
//	question reader u8 | (hlc u64 | node u64)*
//	answer   (state u8)* | position u64
//
// Invariant: a node deletes a record only if it has delivered the record, or the owner has said that it has.
//
// The package has no goroutines, clocks or I/O of its own, so the simulator runs it.
package outbox
