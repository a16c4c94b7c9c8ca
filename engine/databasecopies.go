package engine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/object"
)

// databaseCopies keeps copies of the database rows among the states, which never move to the tier. A node needs these rows to start.
// It is nil in a store without a tier.
//
//	'm' 08                  the last incarnation that has kept the copies, u64
//	'm' 08 'c' slot:2       empty: the copies of this slot are complete
//	'm' 08 'd' slot:2 db    the row
//
// Invariant: a write changes a row and its copy in one batch.
type databaseCopies struct {
	db    *pebble.DB
	disk  *diskGauge
	load  func(dst, key []byte) ([]byte, error) // reads the original
	apply func(*pebble.Batch) error

	writing sync.RWMutex // shared by the writes of database rows, and held by complete
}

func copyKey(key ...byte) []byte {
	return append([]byte{object.SpaceState, layout.StateCopies}, key...)
}

func completeKey(key []byte) []byte { return copyKey('c', key[1], key[2]) }

// covers reports whether a row has a copy.
func (c *databaseCopies) covers(key []byte) bool {
	return c != nil && layout.IsDatabaseKey(key) && key[3] < object.DBCount
}

// begin deletes the copies, unless the last run has kept them and no row was lost since.
func (c *databaseCopies) begin(last, now object.Incarnation, lostRows bool) error {
	keeper, err := getNewest(c.db, nil, copyKey())
	stale := err != nil || lostRows || !bytes.Equal(keeper, binary.BigEndian.AppendUint64(nil, uint64(last)))
	b := c.db.NewBatch()
	if stale {
		err = b.DeleteRange(copyKey(), copyKey(0xff), nil)
	}
	err = errors.Join(err, b.Set(copyKey(), binary.BigEndian.AppendUint64(nil, uint64(now)), nil), b.Commit(pebble.Sync), b.Close())
	if err != nil {
		return fmt.Errorf("engine: keep copies of the database rows: %w", err)
	}
	return nil
}

// get appends a database row. The first call for a slot reads the originals.
func (c *databaseCopies) get(dst, key []byte) ([]byte, error) {
	note, err := getNewest(c.db, []byte{}, completeKey(key))
	if err == nil && note == nil {
		err = c.complete(key)
	}
	if errors.Is(err, ErrUnreachable) {
		return nil, err
	}
	if err == nil {
		row, err := getNewest(c.db, dst, copyKey(key...))
		if err == nil && (row == nil || object.CheckRow(row[len(dst):]) == nil) {
			return row, nil
		}
	}
	return c.load(dst, key)
}

var errCopyLater = errors.New("engine: database rows cannot be copied now")

// complete copies all database rows of a key's slot. It waits for no write, because that write may be waiting for a flush.
func (c *databaseCopies) complete(key []byte) (err error) {
	locked := !c.disk.exhausted() && c.writing.TryLock()
	if !locked {
		return errCopyLater
	}
	defer c.writing.Unlock()
	b := c.db.NewBatch()
	defer func() { err = errors.Join(err, b.Close()) }()
	for db := range uint8(object.DBCount) {
		original := object.AppendDatabaseKey(nil, object.Slot(binary.BigEndian.Uint16(key[1:])), db)
		row, err := c.load(nil, original)
		if row != nil {
			err = b.Set(copyKey(original...), row, nil)
		}
		if err != nil {
			return err
		}
	}
	return errors.Join(b.Set(completeKey(key), nil, nil), c.apply(b))
}

// changesDatabases reports whether a write may change a database row.
func changesDatabases(w object.Write) bool {
	if w.End == nil {
		return layout.IsDatabaseKey(w.Key)
	}
	_, _, some := layout.KeyRowSlots(w.Key, w.End)
	return some && !(len(w.Key) > layout.DatabaseKeyLen && bytes.HasPrefix(w.End, w.Key[:layout.DatabaseKeyLen]))
}

// follow adds to a batch what the writes do to the copies. Call done when the batch is visible.
func (c *databaseCopies) follow(b *pebble.Batch, ws []object.Write) (done func(), err error) {
	before := b.Count()
	for _, w := range ws {
		switch {
		case !changesDatabases(w):
		case w.End != nil:
			err = errors.Join(err, b.DeleteRange(copyKey(object.MaxKey(w.Key, []byte{object.SpaceData})...), copyKey(w.End...), nil))
		case w.Row == nil:
			err = errors.Join(err, b.Delete(copyKey(w.Key...), nil))
		default:
			err = errors.Join(err, b.Set(copyKey(w.Key...), w.Row, nil))
		}
	}
	if b.Count() == before {
		return func() {}, err
	}
	c.writing.RLock()
	return c.writing.RUnlock, err
}
