// Package engine stores rows: an ordered map of bytes to bytes on Pebble, with a choice of durability, a cache of rows, and the
// node's identity.
//
// Invariants:
//
//   - A write is visible when Apply has returned, and as durable as the policy says when Wait has. Under every policy it then
//     survives the death of the process.
//   - After one failed write or fsync nothing is acknowledged any more, and no fsync is repeated.
//   - A row that cannot be read is ErrQuarantined or ErrUnreachable, never absent. Damage in a log, manifest or table is reported, never taken for
//     its end.
//   - Data rows and side rows go through a buffer before Pebble has them in order (package writebuffer).
//   - A deferred row shows as its key row, and a scan leaves out the key's other rows (deferred.go).
//   - The row cache holds only rows that Get would read. Callers serialize Get, Apply and DropRange of one key.
//
// The directory:
//
//	RONDO   identity, two slots          LOCK   held while open
//	rows/   Pebble's files               torn/  the end of a log that was cut off at an unclean start, if any
//	tier/   the storage tier's files
//
// A slot of RONDO, at byte 0 and at 4096, written in turn, each write synced; the readable one with the greater seq counts:
//
//	 0  magic "RONDODIR"           40  secret K1 u64               88  boot id hash u64, 0 unknown
//	 8  format u32                 48  incarnation u64             96  durability of the last run u8
//	12  length u32                 56  clock ceiling u64           97  flags u8: 1 clean, 2 store made
//	16  seq u64                    64  high-water mark u64         98  side rows are valid u8, 0
//	24  node id u64                72  synced: log number u64     100  first log of the write buffer u64
//	32  secret K0 u64              80  synced: offset in it u64   108  crc32c of bytes 0-107 (all big-endian)
//
// Keys are package object's; of the state space 'm', keys with a second byte below 0x20 are the engine's own:
//
//	'm' 01          the marker row: number u64 | crc32c u32
//	'm' 02 name     SaveState: bytes | crc32c u32
//	'm' 03 lo       a lost span of keys (damage.go): hi | crc32c u32
//	'm' 04          the first log in which rows of elements are entries of the write buffer: number u64 | crc32c u32
//	'm' 05          logs of the write buffer: the first of each of 8 stripes, then all that there are, u64 each | crc32c u32
//	'm' 06          the epoch of the buffered registers: number u64 | crc32c u32
//	'm' 07          the same for the 4 stripes of side rows: the first log of each, u64 | crc32c u32
//	'm' 08          copies of the database rows, in a store with a tier (tier.go)
//	'm' 09          the redo records of large batches (bundle.go)
//
// Open verifies before it changes anything, in this order: lock; identity; format of the rows; manifest and live logs, record by
// record; marker row, through a read-only open. Then it raises an earlier format, opens Pebble and takes a new incarnation.
//
// The goroutines of a Store end in Close: runSync syncs the log, checks the disk and whether files can be made; moveMark
// moves the high-water mark; runFlush flushes the write buffer, and RunSort sorts its long slots; the reclaimer,
// FlattenStaircases and UpgradeTables start manual compactions; others remove old logs and take in new tables; with a tier,
// its mover and the Gate run too. docs/design/storage.md gives the reasons.
//
// The parts of a Store are the packages writebuffer, compaction and damage, which share the definitions of package layout.
// Package upgrade lists the store formats, and has their migrations.
// Package logfs is the file system below Pebble, package damage checks its files, and package lookup reads single rows from them.
//
// This package is no replica: it knows nothing of stamps, merging, owners of slots or consistency levels.
package engine
