// Package stream has the rows of a stream and the rules by which operations read and change them. It does no I/O. The commands and the
// simulator both run it. docs/design/streams.md has the reasons.
//
// The rows, with u64 big-endian and id = uvarint ms, uvarint sequence:
//
//	sub                          value
//	6 | ms u64 | sequence u64    entry: writer u64 | the writer's previous id | uvarint n | n times (uvarint length | bytes)
//	7 | 'w' | writer u64         writer: tally | last id | floor | deleted id
//	7 | 'w'                      base: last id | floor | deleted id | uvarint added | uvarint n | n times (writer u64 | tally) | the highest id ever
//
// A tally is three uvarints: how often a writer has added, trimmed and deleted. Other subs under type byte 7 belong to consumer groups.
//
// An operation keeps a [Reader], which says what to load. Its Eval calls [Open], and then the methods of the Reader and the [Stream].
// If a method of the Reader returns false, Eval calls Mutation.ReadMore and returns.
package stream
