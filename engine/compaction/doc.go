// Package compaction decides when Pebble compacts, how fast, and with which codec.
//
//	scheduler.go     when Pebble may begin a compaction, and the pauses after failures and after compactions of tombstones
//	pacing.go        the share of the processors for compactions, flushes and scans, and the delays of writers
//	level0.go        the limits of level 0, and the gate that holds writes during an outage of the tier
//	manual.go        compactions that Pebble would not start: staircases in level 0, and tables that cross a border
//	reclaim.go       samples the tables, and compacts the ranges with many dead rows
//	compression.go   the codec of each new table
//
// Invariants:
//
//   - Background work reaches its full speed before any writer is slowed down.
//   - A manual compaction begins only while the store could flush, because it may begin with a flush.
//
// The package writes no rows of clients. The public package pace takes the turns, and this package sets their shares.
// docs/design/storage.md gives the reason for each figure.
package compaction
