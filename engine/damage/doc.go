// Package damage finds damaged files of a store, and keeps damaged rows from being taken for absent rows.
//
//	inspect.go   Inspector checks the manifest, the logs and the high-water mark before Pebble opens, and cuts off a torn log
//	scrub.go     Scrub compares all blocks of the tables with their checksums, and tells bad sectors from an outage
//	lost.go      Tracker quarantines unreadable rows, remembers suspect tables and lost spans, and cuts a span out of all tables
//
// Invariants:
//
//   - A read error is not damage, unless the same blocks have been unreadable for minutes.
//   - A span is durably noted as lost before any of its rows is removed. Reads of a lost span fail until other nodes have sent its rows.
//
// The files verify*.go read the store's files, and the others decide what the findings mean. The Store makes the writes that note a lost span.
// See "Damage" in docs/design/storage.md.
package damage
