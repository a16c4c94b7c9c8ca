// Package keycount keeps a node's key counts and expiry index in step with its rows. DBSIZE, INFO and maxmemory read the counts.
//
// Package inventory is the pure part: it derives the counts and index entries of one partition, as side rows. This package drives it:
//
//	file        subject
//	counter.go  adds the side rows to each batch, and publishes the new counts in a keyspace.Counts
//	rebuild.go  scans the rows after an upgrade, a restore or damage, removes stale index entries, and has old collections measured
//	settle.go   decides which overwrites are deferred, and settles them
//	check.go    compares the counts with the rows, for an audit
//
// Invariants:
//
//   - Every write of a data row passes through Counter.SettleWrittenLocked, Counter.PrepareLocked and Counter.CommitLocked, with its partition's mutex held.
//   - Readers of the counts take no lock, so counts that are too low are never marked as complete.
//
// docs/design/storage.md gives the reasons.
package keycount
