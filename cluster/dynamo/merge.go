package dynamo

import (
	"fmt"

	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// mergePage merges a page of rows, which is in the order of their keys, key by key into this node's own.
func (en *env) mergePage(rows []wire.KeyedRow) error {
	en.bufs.Out = make([]byte, 0, 64<<10)
	x := &en.local
	defer x.Release()
	var run []wire.Row
	for i := 0; i < len(rows); {
		run = run[:0]
		first := &rows[i]
		for i < len(rows) && rows[i].Slot == first.Slot && rows[i].Database == first.Database && sameRef(rows[i].Ref, first.Ref) {
			run = append(run, rows[i].Row)
			i++
		}
		reads := en.rowRefs(run)
		if _, err := en.mergeKeys(x, first.Slot, &reads, &wire.Write{Rows: run}, nil); err != nil {
			return err
		}
		// What was written is the batch's.
		en.bufs.Out = en.bufs.Out[len(en.bufs.Out):]
	}
	return nil
}

// keyOf appends the engine key of a row on the wire.
func (en *env) keyOf(dst []byte, r *wire.KeyedRow) []byte {
	if r.Database {
		return en.appendDatabaseKey(dst, r.Ref.DB)
	}
	return object.AppendRowKey(dst, en.opts.Secret, r.Slot, r.Ref, r.Sub)
}

// mergeRows merges whole rows into this node's own.
func (en *env) mergeRows(slot object.Slot, rows []wire.Row) error {
	if en.place.self < 0 {
		return nil
	}
	reads := en.rowRefs(rows)
	x := &en.local
	defer x.Release()
	_, err := en.mergeKeys(x, slot, &reads, &wire.Write{Rows: rows}, nil)
	if err != nil {
		en.rollBack()
	}
	return err
}

// mergeKeys loads the keys of rows, merges the rows into them and adds what changed to the batch. It returns the rows as
// states, in the order of the keys. merged is called with each key before it is stored; it may be nil.
func (en *env) mergeKeys(x *execution, slot object.Slot, reads *object.ReadSet, m *wire.Write, merged func(object.KeyRef, *object.KeyState)) ([]object.KeyState, error) {
	states, err := keyStates(en.states[:0], reads.Keys, m.Rows)
	en.states = states
	if err != nil {
		return nil, err
	}
	for i := range m.Rows {
		if r := &m.Rows[i]; r.Database {
			var d object.DatabaseRow
			if err := d.DecodeRow(r.Bytes); err != nil {
				return nil, err
			}
			en.putDatabase(r.Ref.DB, d.Tombstone)
		}
	}
	if err := en.loadView(x, &en.bufs, slot, reads, fromData); err != nil {
		return nil, err
	}
	buf := en.bufs.Out[:0]
	for i := range x.View.Keys {
		k := &x.View.Keys[i]
		key := en.store.Key(k, slot, reads.Keys[i])
		// An element may outlive the clear of an operation that must not be shadowed.
		if c := states[i].Row.Tombstone; m.Tell && c.Before(k.Row.LatestElement()) && c.Node == m.Stamp.Node && c.HLC >= m.Stamp.HLC && c.HLC <= m.Last {
			if err := key.LoadAll(); err != nil {
				return nil, err
			}
		}
		lost, err := k.Merge(&states[i])
		if err != nil {
			return nil, fmt.Errorf("merge key: %w", err)
		}
		en.conflict(lost, reads.Keys[i])
		if merged != nil {
			merged(reads.Keys[i], k)
		}
		buf = key.Put(rows.Write{Scratch: &en.bufs, Index: i, Once: true}, buf)
	}
	en.bufs.Out = buf
	return states, en.out.undo.unread
}
