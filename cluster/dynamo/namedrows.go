package dynamo

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/rondokv/rondo/cluster/internal/journal"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// namedRows reads rows by the keys in journal entries, within one step. It shows a packed element as a row of its own.
type namedRows struct {
	en *env

	owner    []byte // the engine key of the last key row that was read
	ownerRow []byte
	decoded  object.KeyRow
}

// parse takes apart the engine key of a replicated row of this partition.
func (n *namedRows) parse(key []byte) (object.RowKey, error) {
	k, err := object.ParseRowKey(key)
	lo, hi := n.en.place.bounds()
	if err != nil || bytes.Compare(key, lo) < 0 || bytes.Compare(key, hi) >= 0 || k.Ref.DB >= object.DBCount || object.InIndex(key) {
		return k, journal.ErrMalformed
	}
	return k, nil
}

// get returns a row, or nil if there is none.
func (n *namedRows) get(key []byte, k *object.RowKey) ([]byte, error) {
	if owner := key[:len(key)-len(k.Sub)]; !bytes.Equal(owner, n.owner) {
		row, err := n.en.peek(owner)
		n.owner, n.decoded = nil, object.KeyRow{}
		if err == nil && row != nil {
			err = n.decoded.DecodeRow(row)
		}
		if err != nil {
			return nil, err
		}
		n.owner, n.ownerRow = owner, row
	}
	switch {
	case len(k.Sub) == 0:
		return n.ownerRow, nil
	case n.decoded.HasElements && n.decoded.Packed == nil:
		return n.en.peek(key)
	}
	if e, ok := n.decoded.Packed.Find(k.Sub); ok {
		return e.AppendRow(nil), nil
	}
	return nil, nil
}

// version returns the stored version of a row, and the row.
func (n *namedRows) version(key []byte) (v journal.Version, row []byte, err error) {
	k, err := n.parse(key)
	if err == nil {
		row, err = n.get(key, &k)
	}
	if err == nil {
		v, err = n.en.journal.entries.StoredVersion(key, row, n.en.tombstones.of(k.Ref.DB))
	}
	return v, row, err
}

// sent returns a row as it is sent, or nil if a clear in another row covers it. It includes tombstones that count as purged here,
// because the tombstone of an expiry can be stamped below the watermark from the start.
func (n *namedRows) sent(key []byte, k *object.RowKey) ([]byte, error) {
	row, err := n.get(key, k)
	if err != nil || row == nil {
		return nil, err
	}
	database := n.en.tombstones.of(k.Ref.DB)
	if len(k.Sub) > 0 {
		var e object.ElementRow
		if err := e.DecodeRow(row); err != nil || !object.MaxOf(database, n.decoded.Tombstone).Before(e.Stamp) {
			return nil, err
		}
	} else if left := n.decoded.Left(database, 0); left.IsZero() && !k.Database {
		return nil, nil
	}
	return sentRow(k, row)
}

// page reads the rows of some keys, up to the limits of a step, and returns their size. Each row comes with its key row and its database
// row: a clear may have replaced a tombstone that the asker lacks.
func (n *namedRows) page(reply *wire.Fetched, keys [][]byte) (size int, err error) {
	found, seen := map[string]wire.KeyedRow{}, map[string]bool{}
	for i, named := range keys {
		if i == stepRows || size >= stepBytes {
			reply.Next = named
			break
		}
		at, err := n.parse(named)
		if err != nil {
			return 0, err
		}
		for _, key := range [...][]byte{n.en.appendDatabaseKey(nil, at.Ref.DB), named[:len(named)-len(at.Sub)], named} {
			if seen[string(key)] {
				continue
			}
			seen[string(key)] = true
			k, _ := object.ParseRowKey(key) // the parts of a valid key are valid
			row, err := n.sent(key, &k)
			if err != nil {
				return 0, fmt.Errorf("read a row that the journal names: %w", err)
			}
			if row != nil {
				size += len(key) + len(row)
				found[string(key)] = wire.KeyedRow{Slot: k.Slot, Row: wire.Row{Ref: k.Ref, Sub: k.Sub, Database: k.Database, Bytes: row}}
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(found)) {
		reply.Rows = append(reply.Rows, found[key])
	}
	return size, nil
}

// offer files an entry for a live row that a peer has purged before this node got its tombstone. That happens to cache keys and to expired
// fields. The row returns to the primary, which expires it again; otherwise it would stay here until an audit.
func (n *namedRows) offer(key []byte) {
	if v, _, err := n.version(key); err == nil && v.Hash != 0 && !v.Dead && !n.covered(key) {
		n.en.journal.change(key, v)
	}
}

// covered reports whether a valid key has no row to send.
func (n *namedRows) covered(key []byte) bool {
	k, _ := object.ParseRowKey(key)
	row, _ := n.sent(key, &k)
	return row == nil
}
