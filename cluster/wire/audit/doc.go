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
package audit
