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
//
// # Consumers and pending entries
//
// The last write of each row wins. These rules keep every combination of rows valid:
//
//   - A group row describes only deliveries that have happened. Losing a version repeats deliveries, and never skips an entry.
//   - XGROUP CREATE draws a random generation, which is part of the names of the group's other rows. So a new group never shows rows of a
//     destroyed group. Such rows stay until XGROUP DESTROY or DEL.
//   - If both sides create a group, the group with the last write stays, and delivers the other side's entries again.
//   - Every change of an owned row also writes the pending row, so the true owner's row is never missing.
//   - No row stores a count of pending entries or consumers, because a merge would lose one side's changes. Each replica counts its rows.
//   - The pending row decides who owns an entry. Readers skip stale owned rows, and a read of the consumer's history removes them. Until
//     then, XPENDING and XINFO read all pending rows.
//   - An owner counts as a consumer, even if its consumer row was deleted.
//   - With several writers, entries-read is set to entries-added whenever the group has delivered everything.
package stream
