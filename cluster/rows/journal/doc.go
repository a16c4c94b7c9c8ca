// Package journal records which rows of a partition have changed, and finds the changes that a replica lacks. It is pure.
// docs/design/repair.md explains how rounds use it.
//
// An entry is a side row, stored in the same batch as the row that it names:
//
//	key    | 'g' | first slot u16 | section u8 | time u48, in ms | engine key of the row |
//	value  | hash of the row u64 |        in the section Changes
//	       | 0 | position of a walk ? |   in the other sections
//
// The time is rounded down, so a later version of a hot row replaces the entry of an earlier version.
//
// # Invariants
//
//   - An entry of Changes proves that its node has merged that version of the row.
//   - If an audited owner has a version that another owner lacks, it has an entry of Changes for that row, which the other owner lacks.
//
// # Comparing
//
// The asker descends a Merkle tree over each run of the source's entries. Both nodes compute the tree by scans, and do not store it.
//
//	asker                               source
//	  |-- Open -------------------------->|   its last entry, and its earliest entry since the asker's bookmark
//	  |-- Tree: the next run ------------>|   the root
//	  |-- Tree: the run, if it differs -->|   32 leaves
//	  |-- Tree: the leaves that differ -->|   their entries
//	  |-- Rows: those that it lacks ----->|   the rows as they are now
package journal
