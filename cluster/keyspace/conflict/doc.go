// Package conflict makes a node's conflicts visible. For each keyspace it counts the writes that last-write-wins discarded and the
// writes that left siblings, and it logs a sample of the discarded writes.
//
// Partitions report conflicts while they hold their locks, so a report never waits for the log:
//
//	Discarded ── count ── is the keyspace due? ── queue (one place for each keyspace) ── Run ── log
//
// Each keyspace has its own rate limit, so a keyspace with many conflicts cannot hide a keyspace with few.
//
// The package does not detect conflicts: see object.Loss.
package conflict
