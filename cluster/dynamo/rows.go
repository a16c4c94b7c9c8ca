package dynamo

import (
	"errors"
	"fmt"

	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/engine/object"
)

// maxIdleScratch is how many bytes of each kind an idle rows.Scratch keeps.
const maxIdleScratch = 4 << 10

// rowHost is the partition as its rows.Store sees it.
type rowHost struct {
	Host
	*env
}

func (h *rowHost) Database(db uint8) object.Stamp  { return h.tombstones.of(db) }
func (h *rowHost) Contended(ref object.KeyRef) int { return h.hooks.Contended(ref) }
func (h *rowHost) Standalone() bool                { return h.alone }
func (h *rowHost) OnlyReplica() bool               { return h.single }
func (h *rowHost) Pending() bool                   { return h.out.step.rows }
func (h *rowHost) Count(c rows.Count)              { h.ready.Counts = append(h.ready.Counts, c) }

func (h *rowHost) Purged(name []byte) (object.HLC, uint8) {
	if h.alone {
		return 0, 0
	}
	return h.purgedOf(name), h.opts.Limits.DeadWindow
}

func (h *rowHost) Put(w object.Write) {
	h.out.put(w.Key, w.Row)
	if w.End != nil {
		ws := h.ready.Writes[len(h.ready.Writes)-1:]
		ws[0].End = w.End
		h.opts.Elements.Forget(ws)
	}
}

func (h *rowHost) Corrupt(ref object.KeyRef, err error) {
	if !errors.Is(err, object.ErrCorrupt) { // the rows will be readable again
		h.out.undo.unread = err
	}
	h.out.event(localEvent{Kind: EventCorrupt, Ref: ref, Err: err})
}

// load reads the database rows, the register and the mark.
func (en *env) load() error {
	var key []byte
	for db := range object.DBCount {
		key = en.appendDatabaseKey(key[:0], uint8(db))
		row, err := en.host.Get(nil, key)
		var r object.DatabaseRow
		if err == nil && row != nil {
			err = r.DecodeRow(row)
		}
		if err != nil {
			// What was cleared is not known, so nothing of the partition may be shown or written.
			return fmt.Errorf("read the row of database %d: %w", db, err)
		}
		en.setDatabaseRow(uint8(db), r)
	}
	en.hooks.LoadRegister()
	if err := en.loaded.read(en); err != nil {
		return err
	}
	return en.loadMark()
}

// appendDatabaseKey appends the engine key of a database's row.
func (en *env) appendDatabaseKey(dst []byte, db uint8) []byte {
	return object.AppendDatabaseKey(dst, en.place.firstSlot, db)
}

// source is where rows of a key are read from.
type source uint8

const (
	fromData  source = iota // this node's own rows
	fromHints               // what the node keeps for replicas, as one
)

// loadView reads the keys of an operation.
func (en *env) loadView(x *execution, s *rows.Scratch, slot object.Slot, rs *object.ReadSet, from source) error {
	x.Begin(len(rs.Keys))
	if from == fromHints {
		return en.store.LoadHints(x.View.Keys, s, slot, rs, rows.Hints{Replicas: en.place.ids, FirstSlot: en.place.firstSlot})
	}
	if en.halfLoaded { // a recovery has made this node an owner, or the plan has gone on without its load
		return errHalfLoaded
	}
	return en.store.Load(x.View.Keys, s, slot, rs)
}

// putDatabase raises the tombstone of a database to what a peer knows.
func (en *env) putDatabase(db uint8, tombstone object.Stamp) {
	if !en.tombstones.of(db).Before(tombstone) {
		return
	}
	en.out.ready.Clears |= object.DBSetOf(db)
	row := object.DatabaseRow{Tombstone: tombstone, Leftover: true}
	en.setDatabaseRow(db, row)
	key := en.appendDatabaseKey(nil, db)
	en.out.put(key, row.AppendRow(nil))
	en.journal.flushed(key, tombstone)
}
