// Package logfilter keeps marked batches out of Pebble's log. Pebble can switch its log off only for a whole store.
//
// The package is a file system below Pebble. It takes the records that Pebble writes to a log, drops the marked ones, and frames the
// other records again. The result is an ordinary log with gaps in its sequence numbers, as an ingestion leaves them. So recovery,
// checkpoints and older releases read it as they read any log.
//
// A log consists of blocks of 32 KiB. A record is cut into chunks, which never cross a block:
//
//	crc u32 | length u16 | type u8 | log number u32 | synced u64 | payload       little-endian
//
// Package verify has the other forms of a chunk. See "The write buffer" in docs/design/storage.md.
package logfilter
