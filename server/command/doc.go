// Package command is the machinery that makes operations of commands, and runs them alone, in transactions, in batches and in scripts.
//
// A Parser turns the arguments of one command into an Op. An Op names the keys that it touches (Reads) and evaluates over
// their state (Eval): a pure function of its input and its view that adds changes to a mutation and returns the reply. It
// never reads a clock, draws a random number or waits; time comes with the input as the operation's own stamp. So an
// operation can be evaluated again, be sent to another node as its arguments, or run in a simulator.
//
//	args --Parser--> Op --Reads--> keys --driver loads--> View --Eval--> Mutation, reply
//
// The commands themselves are in the folders below: streams in streamcmd, JSON in jsoncmd, and all others in corecmd, whose NewTable
// returns the whole Table. This package imports none of them, and learns about an operation only through Op. Its tests use the whole
// table, so they cover these folders too. Commands on a connection or on the whole keyspace (SELECT, SCAN) belong to package server.
//
// NewMulti joins operations of one slot into one, as EXEC does, and NewWatch reads what EXEC will compare.
// NewBatch joins the operations of several clients that wait for the same keys.
//
// # Collections
//
// Each field of a hash and each member of a set is a row of its own. An operation names what it looks at (object.ElementRef): HGET and SADD
// their elements, HLEN and SCARD the number, HGETALL and SINTER all. Those on keys of any type name none, since the key's row knows
// its type, but for RENAME, COPY, MOVE and OBJECT ENCODING, which look at all. A transaction or a script shows each of its commands
// the same elements, under the writes of the commands before it: see evaluation.
//
// # Blind operations
//
// Plain SET (with or without an expiry), SETEX, PSETEX and MSET, and transactions of nothing else, write without looking:
// their read set is Blind and Eval leaves the view alone. All others see every key that they touch. SET with CTX and DELCTX
// are Blind and Local: they see their key, but need no rows from other replicas.
//
// docs/design/collections.md#what-an-operation-reads says which commands read only a part of a collection.
package command
