// Package writebuffer holds the latest writes of a store in memory, until they go to Pebble in the order of their keys.
//
//	Write ──> Buffer ──drain──> memtable ──flush──> tables
//	  └─────> pending log ────> Pebble's log ──replay──> Buffer, at the next start
//
//	buffer.go      Write and Get, the wait for a full buffer, and its parts, stripes and generations
//	log.go         the pending log, which makes a write durable, and which logs must be kept
//	drain.go       sorts buffered rows into the memtable, for a scan or a flush
//	flush.go       which stripes are due, and how they get into tables
//	replay.go      fills the buffer from the logs
//	registers.go   the separate buffer of register rows
//	logfilter.go   keeps the sorted rows out of Pebble's log, which has them already
//
// The public package rowbuffer is the data structure below this package: one hash table of records, without a lock and without I/O.
// A Buffer has one rowbuffer.Rows for each generation of each stripe, and adds the locks, the log, the sorting and the flushes.
// Package layout says which rows are buffered, and in which stripe. The Store calls Flush, because it knows whether the disk has space.
//
// Invariants:
//
//   - Every version of a buffered row that is in no table is in the buffer, or an entry of the buffer hides it. So a read by key looks here
//     and in tables, never in memtables.
//   - The rows of one slot go to Pebble in the order in which they were written.
//   - Pebble gets no row of a write before the log has all of that write.
//
// The order of locks is: sorters, then parts or the order of the pending log, then the mutex of the Buffer. Sorters also come before all
// locks of Pebble. See "The write buffer" in docs/design/storage.md.
package writebuffer
