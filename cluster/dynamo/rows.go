package dynamo

import (
	"fmt"

	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/engine/object"
)

// maxIdleScratch is how many bytes of each kind an idle rows.Scratch keeps.
const maxIdleScratch = 4 << 10

// rowHost is the partition as its rows.Store sees it.
type rowHost Partition

func (h *rowHost) Get(dst, key []byte) ([]byte, error) { return h.host.Get(dst, key) }

func (h *rowHost) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	return h.host.Scan(lo, hi, fn)
}

func (h *rowHost) ScanBack(lo, hi []byte, fn func(key, row []byte) bool) error {
	return h.host.ScanBack(lo, hi, fn)
}

func (h *rowHost) Now() object.HLC                 { return h.host.Now() }
func (h *rowHost) Database(db uint8) object.Stamp  { return h.tombstones[db] }
func (h *rowHost) Contended(ref object.KeyRef) int { return (*Partition)(h).spare(ref) }
func (h *rowHost) Standalone() bool                { return h.alone }
func (h *rowHost) OnlyReplica() bool               { return h.single }
func (h *rowHost) Pending() bool                   { return h.step.batch }
func (h *rowHost) Count(c rows.Count)              { h.ready.Counts = append(h.ready.Counts, c) }

func (h *rowHost) Purged(name []byte) (object.HLC, uint8) {
	if h.alone {
		return 0, 0
	}
	return (*Partition)(h).forgottenOf(name), h.opts.Limits.DeadWindow
}

func (h *rowHost) Put(w object.Write) {
	(*Partition)(h).put(w.Key, w.Row)
	if w.End != nil {
		ws := h.ready.Writes[len(h.ready.Writes)-1:]
		ws[0].End = w.End
		h.opts.Elements.Forget(ws)
	}
}

func (h *rowHost) Corrupt(ref object.KeyRef, err error) {
	(*Partition)(h).event(Event{Kind: EventCorrupt, Ref: ref, Err: err})
}

// load reads the database rows and the mark.
func (p *Partition) load() error {
	var key []byte
	for db := range object.DBCount {
		key = p.appendDatabaseKey(key[:0], uint8(db))
		row, err := p.host.Get(nil, key)
		var r object.DatabaseRow
		if err == nil && row != nil {
			err = r.DecodeRow(row)
		}
		if err != nil {
			// What was cleared is not known, so nothing of the partition may be shown or written.
			return fmt.Errorf("read the row of database %d: %w", db, err)
		}
		p.SetDatabaseRow(uint8(db), r)
	}
	return p.loadMark()
}

func (p *Partition) appendDatabaseKey(dst []byte, db uint8) []byte {
	return object.AppendDatabaseKey(dst, p.firstSlot, db)
}

// source is where rows of a key are read from.
type source uint8

const (
	fromData  source = iota // this node's own rows
	fromHints               // what the node keeps for replicas, as one
)

// loadView reads the keys of an operation.
func (p *Partition) loadView(x *Execution, s *rows.Scratch, slot object.Slot, rs *object.ReadSet, from source) error {
	x.Begin(len(rs.Keys))
	if from == fromHints {
		return p.store.LoadHints(x.View.Keys, s, slot, rs, rows.Hints{Replicas: p.ids, FirstSlot: p.firstSlot})
	}
	return p.store.Load(x.View.Keys, s, slot, rs)
}

// put adds a write to the step's batch. key and row are the batch's for good.
func (p *Partition) put(key, row []byte) {
	if !p.step.batch {
		p.step.batch, p.undo.messages = true, len(p.ready.Messages)
		p.applied++
		p.ready.Batch = p.applied
	}
	p.step.some = true
	p.touch(key)
	p.opts.Elements.Put(key, row)
	p.ready.Writes = append(rows.RoomForOne(p.ready.Writes), object.Write{Key: key, Row: row})
}

// putDatabase raises the tombstone of a database to what a peer knows.
func (p *Partition) putDatabase(db uint8, tombstone object.Stamp) {
	if !p.tombstones[db].Before(tombstone) {
		return
	}
	p.ready.Clears = append(p.ready.Clears, Clear{First: p.firstSlot, DB: db, Before: p.tombstones[db], After: tombstone})
	row := object.DatabaseRow{Tombstone: tombstone, Leftover: true}
	p.SetDatabaseRow(db, row)
	p.put(p.appendDatabaseKey(nil, db), row.AppendRow(nil))
}
