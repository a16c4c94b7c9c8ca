// Package scancopy copies a server that forbids replication, with SCAN and DUMP.
//
// The copy is no snapshot. Each key is read at another moment, so writes during a run may be missed, and a key that is renamed meanwhile
// may be copied twice or not at all. Only a run during which nothing writes to the source leaves an exact copy. Options.Update keeps that
// last run short: it reads both sides, and writes only the keys that differ.
//
// DUMP returns a value whole. So a large key blocks the source while it is dumped, and its payload must fit in memory.
package scancopy
