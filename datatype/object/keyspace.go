package object

import "iter"

// Keyspace lists the stored keys of a standalone node, for an operation that has locked all partitions. It does not show the operation's
// own changes.
type Keyspace interface {
	// Scan calls fn for about count keys of db from cursor on, and returns the next cursor, 0 at the end. The cursors are those of SCAN. A key
	// that has expired at now, but is still counted, has TypeNone. name is valid during fn only.
	Scan(db uint8, cursor uint64, count int, now HLC, fn func(name []byte, t Type)) (next uint64, err error)
	// Cursor returns the place of a key among the cursors, whether it is stored or not. The slot is in the bits above HashBits.
	Cursor(key KeyRef) uint64
	// Size returns what DBSIZE replies.
	Size(db uint8) (int64, error)
	// SlotSizes yields the slots with keys, and about how many keys each has.
	SlotSizes(db uint8) iter.Seq2[uint64, int64]
}

// RandomCandidates is among how many neighbouring keys of a slot RANDOMKEY draws. The first key behind a random hash would not be fair,
// because its odds grow with the gap before it. Several gaps even that out, and all keys of a smaller slot have the same odds.
const RandomCandidates = 16
