// Package export sends the data of a whole ring as an RDB file, which is the answer to SYNC from redis-cli --rdb and rondo export.
//
// The keys come from a snapshot (package cluster/snapshot). A file states the number of a key's elements before the elements, so they go
// through a spool:
//
//	snapshot.Reader ──> spool (memory, then a file) ──> rdb.FileWriter ──> client
//
// Without a snapshot, keys are listed by partition and read by ordinary operations. Most keys take one read, and
// many such reads are under way together. A larger collection is read in pages, in the order of its stored elements:
//
//	listing ──> batch of first reads ──> complete ───────────────────────────> rdb.FileWriter ──> client
//	                     └──> too large ──> pages ──> spool (memory, then a file) ──┘
//
// The ranges of the pages do not overlap, so no element can appear twice.
//
// Invariant: the checksum and the end mark are sent only after every partition was listed and every key was read.
//
// # The transfer
//
//	"\n"...                 one a second until the file begins; an error until then is an ordinary error reply
//	"$EOF:" mark "\r\n"     mark is 40 random hex digits
//	the file                its last AUX field is SummaryNote. After a failure it ends with FailureNote instead, and the connection closes
//	mark
//
// docs/export.md says what consistency the file has.
package export
