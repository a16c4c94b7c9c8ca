// Package audit has the messages and the stored record of the audit, which compares the stored rows of replicas. Package dynamo runs
// the audit, and docs/design/repair.md#the-audit explains it.
//
//	question  2 | from | count uvarint | count * (end | hash u64)     the body of a wire.Compare
//	answer    one Verdict for each leaf                               the body of a wire.Compared
//	request   stage u8 | token u64 | routine u8 | from | to           the body of a wire.Ask
//	reply     token u64 | audited u8 | position                       the body of a wire.Answer
//	record    1 | audited u8 | ended u64 | unswept u64 | next | swept
//
// Keys begin with their length, as a uvarint.
//
// # An audit of one partition
//
// The primary audits its partition in ranges of 16 MiB:
//
//  1. Each replica reports its position, and a token that identifies its current state.
//  2. The primary copies and syncs the rows that it lacks.
//  3. Each other replica copies and syncs from the primary, between the first and the last difference.
//  4. Each replica stores the end of the range as its position, unless that leaves a gap.
//
// A restart, a ring change, damage or a dropped journal changes the token, and the range is repeated. Rows that were sent before a round's
// *deliver* are fetched again, because they could bring back a purged key. While a replica is down, the audit stores no position and
// repairs only the reachable replicas. A moving partition is not audited.
package audit
