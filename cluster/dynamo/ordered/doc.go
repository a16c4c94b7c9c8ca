// Package ordered runs the operations of one partition on its log (package replog), and merges the log's entries into the partition.
//
//	a read at any replica:  confirmation ──> evaluate ──> answer, or else go to the leader
//
//	at the leader:  queued ── its keys are free ──> [gather] ──> evaluate ─┬─ it has changed rows ──> append ──> merge ──> answer
//	                                                                       └─ it has not ──> confirmation ──> answer
//
//	role.go      the state, the steps, and the end of a ballot
//	levels.go    what each consistency level needs
//	read.go      reads at any replica, and the ends of confirmations
//	queue.go     the locks of keys, and batches of a hot key
//	tries.go     requests that are sent again
//	evaluate.go  gathering and evaluating
//	entry.go     making and appending an entry
//	merge.go     merging an entry, and answering its clients
//	pages.go     the rows of repairs, which wait for the log
//
// Invariant: the leader evaluates an operation only while every earlier entry on its keys is in the data.
//
// docs/design/log.md has the design.
package ordered
