// Package memstore is a store of rows in memory that loses what was not synced. It stands in for package engine in tests and in the
// simulator.
//
// It has no goroutine, no clock and no randomness of its own. Apply makes a batch visible at once. Wait of its Commit, or Sync,
// makes it durable together with all earlier ones. Crash returns the store as a restart would find it: the durable batches, and a
// prefix of the others that the caller's bits choose. Batches are never torn.
package memstore
