// Package corecmd has the commands on strings, hashes, lists, sets, sorted sets and Bloom filters, and the commands on keys of any type.
//
// The files of a type are named after it. Its _table.go has its commands, their keyspace events and its command.CollectionType.
// Commands such as DUMP need every type, so all_table.go joins these tables with those of streamcmd and jsoncmd: see NewTable.
// The tests are in package command.
//
// # Faithful to Redis
//
// Replies and error texts are those of Redis 7.0.15, also in which of several errors is told. Redis checks arguments when
// a command runs, and so most wrong arguments are told by the parser, before any key is looked at; where Redis looks at the
// key first (GETEX with a bad expiry on a missing key is nil), Eval decides. SET's comparisons and DELEX are of Redis 8.4.
//
// A few replies differ on purpose:
//
//   - OBJECT ENCODING goes by the value alone: Redis also tells how the value came about (APPEND leaves raw, HDEL leaves hashtable).
//   - The fields of a hash come sorted by name, and so do the members of a set unless they are a few integers. Redis has a small hash in
//     the order in which it was written.
//   - OBJECT REFCOUNT is 1, also for the small integers that Redis shares.
//   - OBJECT IDLETIME is refused where access times are not kept, which is without LRU eviction.
//   - MEMORY USAGE is the size that maxmemory counts, whatever SAMPLES says.
//   - SRANDMEMBER and HRANDFIELD refuse a negative count whose reply would be over 256 MB.
//   - In a cluster, WATCH on a missing key takes a flush or a purge for a write.
//   - SADD writes members that are there too, and WATCH notices it.
//   - PFCOUNT does not store its count in the value, and PFADD notices all damage in a sparse value.
//   - A geo search without an order returns its members by score, and finds the members that Redis misses at the edges of the map.
//   - IFDEQ and IFDNE (digests, Redis 8.4) are syntax errors.
package corecmd
