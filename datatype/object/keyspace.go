package object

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
}
