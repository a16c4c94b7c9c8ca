// Package replay imports RDB files and AOFs into a server.
//
// Files works in three stages:
//
//	check    reads all files without writing, so that a damaged file leaves the target untouched. A pipe is not checked
//	import   loads each RDB with package bulkload, and sends the commands in their order, pipelined on one connection
//	expire   gives keys and hash fields their true expiry. See translate.Shift for why they had another
//
// Invariants:
//
//   - A command is sent at most once. If its outcome is unknown, the import stops.
//   - The commands of a transaction are sent only after its EXEC has been read. They are sent without MULTI: the target's readers
//     see an unfinished import anyway, and a cluster limits the size of a transaction.
//   - No command runs in a database that the target has not confirmed.
//   - Whatever is left out is an error, or has a note in the Summary.
//
// A cluster has no SWAPDB. So the check finds the number that each database has at the end, and the import writes it there from the start.
// That is impossible for a pipe, or if the AOF runs scripts, which can select a database. Then SWAPDB is sent as it is.
//
// Without a ledger the target must be empty: an AOF's FLUSHALL would delete the target's other keys too, and its INCR would add to the
// target's value. With a ledger the import is a merge, and the check also looks for names that the target has already.
// A script in an old AOF that reads a TTL sees the shifted time.
package replay
