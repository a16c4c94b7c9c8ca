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
//	<dir>/tier/anchor       empty; a copy has another   <location>/renewals/<store>/<count> its later keys
//	                        inode
//	<dir>/tier/cache-<n>    cached pages of objects
//
// The package does not parse tables, and does not decide which tables are cold: see Host. docs/design/tier.md gives the reasons.
package tier
