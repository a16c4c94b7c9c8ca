// Package lookup reads single rows from Pebble's tables, with one read of the disk and no iterator.
//
// Pebble opens an iterator on a table of each level for a point read, and passes every block through its cache. Tables keeps the filter, the
// index and the range deletions of each table in memory. A level without the key then costs one probe of a filter. The block with the row is
// read into a buffer that is used again, because the row cache keeps the row and the kernel keeps the page. Pebble's own packages decode all
// formats. When memory is short, a table keeps only an outline of its index, and a row costs two reads.
//
//	Refresh ──> view: runs of tables that do not overlap, the newest run first
//	                   │
//	Load ───────────> file: range deletions, filter, index ──> one block ──> row
//
// Invariants:
//
//   - A view is one version of Pebble's tree, and Update adds each later flush once, in order. A view stays readable after a compaction, since its files are held open.
//   - Find answers as Pebble would from the tables of that version, or it answers Unknown. It reports no errors: the caller then asks
//     Pebble, which reports damage in one place.
//   - Find reuses the result of a Warm only in the same view.
//   - Find never waits for Refresh or Load.
//
// The package does not see memtables, writes nothing, and cannot scan.
//
// # Limits
//
// Pebble serves scans, lists, streams, long rows, tables that are not loaded yet, and blocks that are damaged or above 64 KiB.
//
// Once 70 % of the memory for indexes and filters is used, bottom-level tables load no filter, so an absent key costs a read. From
// 85 % on they load only an outline of their index, so a row costs two reads.
package lookup
