// Package differential sends the same commands to a redis-server and to Rondo
// and looks for replies that differ.
//
// Five pairs are compared: each port of a standalone node with a plain
// redis-server; the default port, sent what cluster clients send, with a
// redis-server that is a cluster of one; and each port of a ring of three nodes
// with a plain redis-server. In most epochs the keys for a ring have no hash tags.
// No reason excuses a CROSSSLOT from Rondo.
//
//	Script --Generator--> epochs of steps --Pair.Run--> both servers
//	                                          |
//	                    replies: equal | excused by a Reason | a Difference
//	                                                               |
//	                                             Shrink: the shortest script that shows it
//
// An epoch begins with empty databases and new connections, so that a script
// of one epoch is all that a difference depends on. A seed and an epoch's
// number make the same script every time.
//
// NewStreamEpoch makes epochs of stream commands. NewLaterEpoch makes epochs of
// the commands that Redis 7.0 lacks, for Redis 8 and for Valkey. NewRedis72Epoch
// makes epochs for Redis 7.2 and 7.4, which have further reasons in redis7.go.
// NewChangesEpoch makes epochs of what these two versions have changed. Where Rondo
// follows them, Redis 7.0 has further reasons in scores.go.
//
// NewLargeRound makes scripts of another kind: Lua scripts and transactions of up
// to 120 reads and writes on collections of up to 3,000 elements.
//
// NewCallsEpoch makes epochs of scripts and functions that run random commands on
// keys of all types and databases.
//
// LuaGenerator makes short Lua scripts that call commands and libraries. Package
// luagen makes whole programs that exercise the language itself.
//
// Replies are compared as bytes. Bytes that differ must be excused by exactly
// the reasons of reasons.go: each has a name, a text for people, and is counted
// and printed. Some reasons are about replies that no two servers could give
// alike (the order of KEYS, the milliseconds of PTTL); they still compare what
// can be compared.
package differential
