package object

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/dchest/siphash"
)

// Slot is a hash slot of Redis Cluster, 0..16383.
type Slot uint16

// SlotCount is how many slots there are.
const SlotCount = 16384

// KeyRef names one key of one database.
type KeyRef struct {
	DB   uint8
	Name []byte
}

// Write is one change to the rows of a store: the row under Key becomes Row; a nil Row removes it. With End all rows of [Key, End) are
// removed.
type Write struct {
	Key []byte
	Row []byte
	End []byte
	// WasShort may be set if the former key row is absent, or has no string of MinHeadString bytes. The store then looks for no head.
	WasShort bool
}

// Commit is a batch that a store has taken and made visible. Wait returns once it is as durable as the store's policy
// says; it is called once at most: the Wait of a later batch of the same store stands for those before it.
type Commit interface {
	Wait() error
	// Harden returns the commit to wait for in place of this one, if the batch must be synced whatever the policy says. The commits of
	// batches that are applied after the call wait for that sync too.
	Harden() Commit
	// HardenApart is Harden, except that the commits of later batches do not wait for the sync, and so do not stand for it.
	HardenApart() Commit
}

// Snapshot is a store as it was at one instant. It may be used by any goroutine. Until Close it keeps the room of what was replaced or
// removed since; Close may be called more than once.
type Snapshot interface {
	// Scan calls fn with the rows of [lo, hi) in ascending order of keys until fn returns false. key and row are valid during the call of
	// fn only.
	Scan(lo, hi []byte, fn func(key, row []byte) bool) error
	Close() error
}

// Rows is where rows are read from.
type Rows interface {
	// Get returns the row under key, nil when there is none. dst is empty; the row may be in its spare room.
	Get(dst, key []byte) (row []byte, err error)
	// Scan calls fn with the rows of [lo, hi) in ascending order of keys until fn returns false. key and row are valid during the call of
	// fn only.
	Scan(lo, hi []byte, fn func(key, row []byte) bool) error
	// ScanBack is Scan in descending order.
	ScanBack(lo, hi []byte, fn func(key, row []byte) bool) error
}

// Spaces of the engine's keys, by first byte.
const (
	SpaceData   = 'd'
	SpaceHint   = 'h'
	SpaceOutbox = 'i'
	SpaceState  = 'm'
)

// StateRegister follows SpaceState in the keys of package register. Their rows begin with RowFormat and end with a checksum, as CheckRow wants.
const StateRegister = 't'

// HashBits is the width of a key's key hash within its slot: a position of SCAN is slot<<HashBits | key hash.
const HashBits = 38

// CursorCutBits is how many of a position's last bits a client's cursor lacks.
const CursorCutBits = 7

// PageStart returns the last position up to a position at which a page of SCAN may begin. Keys with the same result share a page.
func PageStart(position uint64) uint64 { return position >> CursorCutBits << CursorCutBits }

// Secret is the cluster's hash secret: it keeps clients from choosing where their keys sort.
type Secret struct{ K0, K1 uint64 }

// KeyHash returns the key's key hash within its slot, a HashBits wide keyed hash (SipHash-2-4).
func (s Secret) KeyHash(name []byte) uint64 {
	return siphash.Hash(s.K0, s.K1, name) >> (64 - HashBits)
}

// ErrRowKey reports bytes that are not a data row's key.
var ErrRowKey = errors.New("object: not a row key")

const rowKeyFixed = 1 + 2 + 1 + 5 // space, slot, db, key hash

// AppendRowKey appends the engine's key of (ref, sub): see the package comment for the bytes. An empty sub is the key row.
func AppendRowKey(dst []byte, secret Secret, slot Slot, ref KeyRef, sub []byte) []byte {
	return append(AppendHashedKey(dst, slot, ref, secret.KeyHash(ref.Name)), sub...)
}

// AppendHashedKey is AppendRowKey for a key row whose key hash is known.
func AppendHashedKey(dst []byte, slot Slot, ref KeyRef, keyHash uint64) []byte {
	dst = binary.AppendUvarint(AppendScanKey(dst, slot, ref.DB, keyHash), uint64(len(ref.Name)))
	return append(dst, ref.Name...)
}

// FirstKind is the least type byte of an element. The string row of a key lies before it.
const FirstKind = 1

// ElementRange returns the range of engine keys that the element rows of a key are in. row is the engine key of its key row.
func ElementRange(row []byte) (lo, hi []byte) {
	lo = append(append(make([]byte, 0, len(row)+1), row...), FirstKind)
	return lo, append(append(make([]byte, 0, len(row)+1), row...), 0xff)
}

// WholeElementRange returns the engine key of the key row whose ElementRange is [lo, hi); false when that is another range.
func WholeElementRange(lo, hi []byte) ([]byte, bool) {
	n := len(lo) - 1
	if n < 0 || len(hi) != n+1 || lo[n] != FirstKind || hi[n] != 0xff || !bytes.Equal(lo[:n], hi[:n]) {
		return nil, false
	}
	k, err := ParseRowKey(lo[:n])
	return lo[:n], err == nil && !k.Database && len(k.Sub) == 0
}

// KeyRowLen returns the length of the key row's engine key that an element's engine key begins with; 0 for other keys.
func KeyRowLen(key []byte) int {
	if len(key) <= rowKeyFixed || key[0] != SpaceData {
		return 0
	}
	n, w := binary.Uvarint(key[rowKeyFixed:])
	if w <= 0 || n >= uint64(len(key)-rowKeyFixed-w) {
		return 0
	}
	return rowKeyFixed + w + int(n)
}

// KeyName returns the name in the engine key of a key row. REQUIRES: IsKeyRow.
func KeyName(key []byte) []byte {
	_, w := binary.Uvarint(key[rowKeyFixed:])
	return key[rowKeyFixed+max(w, 0):]
}

// RowKeyLen returns a bound on the length of ref's key row's engine key, in bytes, good for one allocation.
func RowKeyLen(ref KeyRef) int { return rowKeyFixed + binary.MaxVarintLen32 + len(ref.Name) }

// AppendScanKey appends the least engine key of a database's rows in a slot from key hash on: where a SCAN goes on.
func AppendScanKey(dst []byte, slot Slot, db uint8, keyHash uint64) []byte {
	return append(dst, SpaceData, byte(slot>>8), byte(slot), db,
		byte(keyHash>>32), byte(keyHash>>24), byte(keyHash>>16), byte(keyHash>>8), byte(keyHash))
}

// ScanKeyLen is the length of what AppendScanKey appends.
const ScanKeyLen = rowKeyFixed

// ParseScanKey takes apart the beginning of a key's rows' engine keys. REQUIRES: ScanKeyLen bytes of the data space.
func ParseScanKey(b []byte) (slot Slot, db uint8, keyHash uint64) {
	return Slot(binary.BigEndian.Uint16(b[1:])), b[3], uint64(b[4])<<32 | uint64(binary.BigEndian.Uint32(b[5:]))
}

// AppendSlotKey appends the least engine key of a slot; slot SlotCount gives the end of the data space.
func AppendSlotKey(dst []byte, slot uint16) []byte {
	return append(dst, SpaceData, byte(slot>>8), byte(slot))
}

// AppendDatabaseKey appends the engine's key of the database row of the partition that starts at slot: it holds the
// database's tombstone there and sorts before every key of the database, for it has no name.
func AppendDatabaseKey(dst []byte, first Slot, db uint8) []byte {
	return append(dst, SpaceData, byte(first>>8), byte(first), db)
}

// RowKey is an engine key taken apart. Name and Sub point into the bytes that were parsed.
type RowKey struct {
	Slot    Slot
	Ref     KeyRef
	KeyHash uint64
	Sub     []byte
	// Database is set for a database row: Ref.Name, KeyHash and Sub are empty then.
	Database bool
}

// ParseRowKey takes apart what AppendRowKey and AppendDatabaseKey make.
func ParseRowKey(b []byte) (RowKey, error) {
	if len(b) < 4 || b[0] != SpaceData {
		return RowKey{}, fmt.Errorf("%w: %d bytes", ErrRowKey, len(b))
	}
	k := RowKey{Slot: Slot(binary.BigEndian.Uint16(b[1:])), Ref: KeyRef{DB: b[3]}}
	if len(b) == 4 {
		k.Database = true
		return k, nil
	}
	if len(b) < rowKeyFixed+1 {
		return RowKey{}, fmt.Errorf("%w: %d bytes", ErrRowKey, len(b))
	}
	k.KeyHash = uint64(b[4])<<32 | uint64(binary.BigEndian.Uint32(b[5:]))
	n, w := binary.Uvarint(b[rowKeyFixed:])
	rest := len(b) - rowKeyFixed - w
	if w <= 0 || n > uint64(rest) || (w > 1 && b[rowKeyFixed+w-1] == 0) {
		return RowKey{}, fmt.Errorf("%w: bad name length", ErrRowKey)
	}
	k.Ref.Name = b[rowKeyFixed+w : rowKeyFixed+w+int(n)]
	k.Sub = b[rowKeyFixed+w+int(n):]
	return k, nil
}
