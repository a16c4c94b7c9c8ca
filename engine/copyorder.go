package engine

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/object"
)

// copyOrder takes stored values in the order of their keys, and passes on checked rows in the order of CopyReader.Each.
type copyOrder struct {
	db        *pebble.DB
	fn        func(key, row []byte) error
	open      rowGroup // may still get a string row
	postponed []rowGroup
}

// rowGroup is a long row, or a key row and its string row.
type rowGroup struct {
	stored []object.Write // rows or stubs
	pieces []byte         // the number of a long row's pieces; nil if no row is long
}

func (o *copyOrder) add(key, value []byte) error {
	if !object.IsStringRow(key) {
		if err := o.closeGroup(); err != nil {
			return err
		}
	}
	p, long := layout.ParseStub(value)
	if long {
		o.open.pieces = bytes.Clone(p.Number[:])
	} else if o.open.stored == nil && object.PeekDetached(value) == 0 {
		return o.pass(key, value)
	}
	o.open.stored = append(o.open.stored, object.Write{Key: bytes.Clone(key), Row: bytes.Clone(value)})
	return nil
}

func (o *copyOrder) closeGroup() error {
	g := o.open
	o.open = rowGroup{}
	if g.pieces == nil {
		return o.passGroup(g)
	}
	o.postponed = append(o.postponed, g)
	return nil
}

func (o *copyOrder) finish() error {
	if err := o.closeGroup(); err != nil {
		return err
	}
	slices.SortFunc(o.postponed, func(a, b rowGroup) int { return bytes.Compare(a.pieces, b.pieces) })
	for _, g := range o.postponed {
		if err := o.passGroup(g); err != nil {
			return err
		}
	}
	return nil
}

func (o *copyOrder) passGroup(g rowGroup) (err error) {
	for _, w := range g.stored {
		if p, long := layout.ParseStub(w.Row); long {
			w.Row, err = appendLong(nil, o.db, &p)
		}
		if err == nil {
			err = o.pass(w.Key, w.Row)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (o *copyOrder) pass(key, row []byte) error {
	if err := object.CheckRow(row); err != nil {
		return fmt.Errorf("engine: row %q: %w", key, err)
	}
	return o.fn(key, row)
}
