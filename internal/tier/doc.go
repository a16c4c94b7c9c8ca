// Package tier keeps cold tables in a bucket or in a directory. It is a file system below Pebble, in which such a table looks whole.
//
// Invariants:
//
//   - A stub replaces a table only after the object was stored and read back. Objects never change, and no name is used twice.
//   - An object is deleted only if no stub below the data directory and no open file names it.
//   - Only the holder of the claim uploads and deletes, and only below its own store id.
//   - Nothing is deleted or overwritten because of one negative answer: the read or the listing is repeated first.
//   - A failed read is ErrUnreachable. It is ErrMissing only if the object is absent while the owner record is readable.
//
// The files:
//
//	<dir>/rows/000123.sst   a table, or its stub        <location>/tables/<store>/<object>   a whole table
//	<dir>/tier/claim        the store id and its token  <location>/owners/<store>            the owner record
//	<dir>/tier/anchor       empty; a copy has another inode
//	<dir>/tier/cache-<n>    cached pages of objects
//
// The package does not parse tables, and does not decide which tables are cold: see Host. docs/design/tier.md gives the reasons.
//
// # Reads
//
// Sequential reads quadruple their size up to 4 MiB. Reads of 256 KiB or more, compactions and scrubs bypass the cache, so they evict no
// hot blocks. Concurrent reads of a block share one request. A flush never waits for a remote read.
//
// The cache is one file with LRU sets of eight pages. Its entries are in the file, so it needs no memory or loading. It is never synced,
// because a torn page fails its checksum and counts as a miss.
//
// # Retries and hedges
//
// A failed read is retried at once. A read of S3 is hedged with another request after three times the median time for its size, and after
// at least 60 ms. The first answer wins. In a directory, a hedge would wait for the same disk. A read has at most three attempts, which
// share one deadline. Within an attempt, the S3 library tries up to three times to get the reply's headers.
//
// Extra attempts must not overload a struggling storage. Ten answered reads earn one extra attempt, and a node saves up to 20. Hedges leave
// the last 10 to retries, and use at most 8 MiB. After a read has failed for good, no read is repeated until the storage answers again.
package tier
