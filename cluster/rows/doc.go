// Package rows reads and writes the rows of one partition on one node. It loads what an operation asks for (object.ReadSet) into key
// states, and turns changed key states into writes. It is pure: rows, the clock and the batch come from its Host.
//
//	Store.Load ── the operation is evaluated, or rows of a replica are merged ── Key.Put
//
// A key has a key row. The elements of a small collection are packed into it, and those of a larger one have rows of their own, which follow
// the key row in the store. The summaries in the key row give the number and the type of the elements, and Put keeps them up to date.
// A large string has a row of its own too, which is loaded only on demand (detached.go).
//
// This is the only package of the cluster that knows data types. A type whose elements are read by more than their names has an index
// (index.go): lists by position, sorted sets by score and rank.
//
// A Store caches where the live elements of some keys are (edge.go, gap.go), how many lie in each block of an index, and which changed recently. All of
// that is in memory only, and Reset may drop it at any time.
//
// The package sends no messages and counts no quorums: see package dynamo.
//
// # Loading large strings
//
// GET and similar commands load the key row and its detached string at once. Any other command that calls KeyState.Text runs again with the
// string, so no command can mistake it for an empty string. In a cluster, that can cost a round trip. Scans jump over string rows. A string
// of up to 1 MiB may still share a table's block with its key row, so an uncached read of that row can fetch both.
//
// A command on a whole string calls KeyState.Text, and runs again with all pages if they were not loaded. So no command can mistake a paged
// string for a missing key. A command on a range reads the key row, and guesses the generation from the key's summary. It then reads the
// pages of its range and the last page. An index from the end or a wrongly guessed generation costs a third round of reads.
//
// # Runs
//
// A run is a range of neighbouring elements.
//
// To avoid restarts, a pop reads past the pops in progress, by up to 1,024 elements.
//
// A node caches recent runs of up to 2,048 rows in 32 MiB, so the head of a queue needs no scan of the store.
//
// # Bulk writes
//
// An object.Bulk has the names, values and expiries in sorted pieces of up to 512 elements or 64 KiB. Each stage decodes one piece at a
// time.
//
//  1. RENAME, COPY and MOVE load their source as a bulk, and replicas compare only their summaries. RESTORE and the STORE commands encode
//     their result.
//  2. One change clears the target and gives the bulk a stamp. The stamped bulk is a fill. Its first and last piece become ordinary
//     elements.
//  3. In a transaction or script, a later command decodes the pieces that it touches. Scores, ranks and samples need all pieces.
//  4. Each piece travels as one row of the entry or the Write. A replica merges the elements as usual, but reads no old versions if the
//     clear covers them all.
//  5. The element rows, index rows and journal entries form one large batch.
//
// # Scans and random picks
//
// A window holds the names of a key's elements, sorted by hash.
//
//   - A window has up to 4 MiB, or about 110,000 short names. All windows share 32 MiB.
//   - A larger key needs one walk for each window. Its picks come from a random window. Each element is equally likely, but picks repeat
//     sooner than they would among all elements.
//   - A plain command walks a snapshot. A script walks under the partition's lock.
//   - A page has at most 10,000 elements. More than 1,024 picks load the whole key.
//
// # Ranges of scores
//
// For a range of scores, replicas also compare the found members by name, since a member may have moved out of the range. A geo search
// reads up to 16 ranges. A search around a member that keeps moving reads the whole set after 7 tries.
//
// # Ranks and ends
//
// To find a rank, or a list index beyond 1,000, a node keeps the number of live elements of each block in memory. The first such read after
// a start walks the key. A partition keeps these counts for 4 keys of a type, or for up to 32 keys with about 2 million elements in total.
// In a cluster, the coordinator reads 32 more list elements on each side, since a merge can shift the index. A larger shift loads the whole
// list.
//
// Each pop leaves a tombstone. To skip these tombstones, a partition remembers the first and last live element of up to 1,024 keys in
// memory.
//
// Beyond these ends, replicas compare only live elements. So if a pop timed out with its tombstone on one node, the next pop does not
// spread that tombstone. A hint delivers it later.
//
// # Gaps
//
// A partition remembers gaps, which are ranges of about 32 or more deleted elements. The first scan finds a gap and loads at most 1,024 of
// its tombstones. Later scans jump over it. A new element splits its gap. Gaps are kept in memory for up to 32 keys of a partition, with 64
// KiB for each key. After a restart, scans are slower until a compaction has dropped the rows that were removed earlier.
//
// Across a gap, replicas compare only live elements. The coordinator also asks for its own elements by name, so that it learns of their
// deletion. A read of all live elements compares the digest of all elements instead. A long reply looks for gaps at both ends, and its
// snapshot leaves out the known gaps.
//
// # Sizes
//
// The size of a key follows from its key row and summaries (engine/object/size.go). Each element counts with a fixed overhead, so its size
// does not depend on its writer. Summaries of store formats 1 to 3 lack sizes, and a node measures them in the background.
//
// # Checkpoints of streams
//
// To find the id for MAXLEN, a node walks from the nearest checkpoint, an entry whose rank it keeps in memory. So a trim's cost does not
// depend on the number of removed entries. Each replica sets a checkpoint every 1,024 entries, and widens that distance to keep at most
// 4,096.
//
// A partition keeps checkpoints for its 16 most recently written long streams. They are lost at a restart, and when a stream is idle during
// two repairs that purge its tombstones. The next trim then walks the removed or the kept entries, whichever are fewer.
package rows
