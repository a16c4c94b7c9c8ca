// Package command makes operations of commands: what each command reads, and what it decides once it sees that.
//
// A Parser turns the arguments of one command into an Op. An Op names the keys that it touches (Reads) and evaluates over
// their state (Eval): a pure function of its input and its view that adds changes to a mutation and returns the reply. It
// never reads a clock, draws a random number or waits; time comes with the input as the operation's own stamp. So an
// operation can be evaluated again, be sent to another node as its arguments, or run in a simulator.
//
//	args --Parser--> Op --Reads--> keys --driver loads--> View --Eval--> Mutation, reply
//
// New makes the table, which has one row a command: table.go. The commands are those on keys; what speaks of a connection or
// of the whole keyspace (SELECT, SCAN, FLUSHALL) belongs to package server. NewMulti joins operations of one slot into one, as
// EXEC does, and NewWatch reads what EXEC will compare. NewBatch joins the operations of several clients that wait for the same keys.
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
//
// # Collections
//
// Each field of a hash and each member of a set is a row of its own. An operation names what it looks at (object.ElementRef): HGET and SADD
// their elements, HLEN and SCARD the number, HGETALL and SINTER all. Those on keys of any type name none, since the key's row knows
// its type, but for RENAME, COPY, MOVE and OBJECT ENCODING, which look at all. A transaction or a script shows each of its commands
// the same elements, under the writes of the commands before it: see evaluation.
//
// The files of a type are named after it. Its _table.go has its commands, their keyspace events and its collectionType.
//
// # Blind operations
//
// Plain SET (with or without an expiry), SETEX, PSETEX and MSET, and transactions of nothing else, write without looking:
// their read set is Blind and Eval leaves the view alone. All others see every key that they touch. SET with CTX and DELCTX
// are Blind and Local: they see their key, but need no rows from other replicas.
//
// docs/design/collections.md#what-an-operation-reads says which commands read only a part of a collection.
package command
