// Package export sends the data of a whole ring as an RDB file, which is the answer to SYNC from redis-cli --rdb and rondo export.
//
// Keys are listed by partition and read by ordinary operations, so no lock or snapshot outlasts one read. Most keys take one read, and
// many such reads are under way together. A larger collection is read in pages, in the order of its stored elements:
//
//	listing ──> batch of first reads ──> complete ───────────────────────────> rdb.FileWriter ──> client
//	                     └──> too large ──> pages ──> spool (memory, then a file) ──┘
//
// A file states the number of a key's elements before the elements, and pages of a key that is being written do not add up to any number
// that was known before. That is why the pages go through a spool. Their ranges do not overlap, so no element can appear twice.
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
