// Package aof reads Redis's append-only files and their manifests. It is pure.
//
// A master sends its replicas the same bytes that it writes to an AOF, so Reader also reads a replication stream.
//
// The input may be damaged, so the package must never panic, and never allocate by a length that the input only claims.
//
// # Bytes
//
//	file       = { command | annotation | newline }
//	command    = "*" count CRLF { "$" length CRLF bytes CRLF }
//	annotation = "#" text LF                                      such as #TS:1700000000
//
// An AOF may begin with an RDB file, which package rdb reads.
//
// Since Redis 7.0 an AOF is a directory of several files. Its manifest has one line for each file:
//
//	file appendonly.aof.2.base.rdb seq 2 type b                   the base: a snapshot, as RDB or as commands
//	file appendonly.aof.1.incr.aof seq 1 type h                   history: replaced by the base, and about to be deleted
//	file appendonly.aof.2.incr.aof seq 2 type i                   an increment: commands that follow the base
package aof
