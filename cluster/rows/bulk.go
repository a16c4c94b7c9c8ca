package rows

import (
	"fmt"

	"github.com/rondokv/rondo/cluster/rows/elementcache"
	"github.com/rondokv/rondo/datatype/object"
)

// Bundling is the part of a Host that lets its batch hold the rows of a fill as bundles: see object.Bundler.
type Bundling interface {
	// BeginBundles lets the host bundle the writes of element rows and journal entries, until end is called. copies says that it does: the bytes
	// of an element row are then the caller's again when Put returns.
	BeginBundles(f *object.Fill) (end func(), copies bool)
}

// loadBulk reads the live elements of a large collection into the state's Bulk. It is loadWhole for any other key.
func (key Key) loadBulk() error {
	k := key.state
	k.Bulk = nil
	b, err := key.encodeLive()
	switch {
	case err != nil:
		return err
	case b == nil:
		return key.loadWhole(true)
	}
	k.Bulk = new(b)
	return nil
}

// encodeLive returns nil for a key that is small, a string, or of several types.
func (key Key) encodeLive() (object.Bulk, error) {
	k := key.state
	elements, bytes := countedSize(k, key.host.Now())
	if k.AllElements || k.Row.Packed != nil || !object.Bulky(elements, bytes) {
		return nil, nil
	}
	if err := key.Count(); err != nil || k.Mixed() || k.Type() == object.TypeString {
		return nil, err
	}
	if err := key.budget.admitBulk(elements, bytes); err != nil {
		return nil, err
	}
	var b object.BulkBuilder
	add := func(sub []byte, e *object.ElementRow) bool {
		b.AddShown(k, &object.ElementState{Sub: sub, Row: *e})
		return true
	}
	for i := range k.Row.Summaries {
		if _, err := key.scanLive(key.betweenEdges(k.Row.Summaries[i].Kind), add); err != nil {
			return nil, err
		}
	}
	return b.Bulk(), nil
}

// Filler stores a key together with a fill. It has only one piece decoded at a time.
type Filler struct {
	key  Key
	fill *object.Fill

	// Of a fill from another node:
	merges bool
	pack   object.Pack  // as stored
	latest object.Stamp // no stored element is later
	// Lost describes the concurrent writes that Put has discarded; nil for none.
	Lost []*object.Loss
}

// Filler prepares the merge of a fill from another node. Call it after the load, and Filler.Put after the merge of the key's other rows.
// It returns nil for a nil fill.
func (key Key) Filler(f *object.Fill) *Filler {
	if f == nil {
		return nil
	}
	r := &key.state.Row
	latest := r.LatestElement()
	for i := range r.Summaries {
		latest = object.MaxOf(latest, r.Summaries[i].Floor) // an expiry may hide elements from the summary
	}
	return &Filler{key: key, fill: f, merges: true, pack: r.Packed, latest: latest}
}

// Put is Key.Put. After an error the batch must be discarded.
func (f *Filler) Put(w Write, buf []byte) ([]byte, error) {
	key, k := f.key, f.key.state
	news := NewsOf(k)
	if k.Row.HasElements {
		key.sumElements(w.Purge)
	}
	if !k.Row.HasElements || !object.MaxOf(k.Database, k.Row.Tombstone).Before(f.fill.Stamp) { // the fill is dead already
		k.Fill = nil
		return key.Put(w, buf), nil
	}
	end, copies := key.host.BeginBundles(f.fill)
	defer end()
	key.updateIndexes()
	buf = key.unpack(buf)
	view := k.Elements
	var encoded []byte // the rows of the pieces
	for piece := range f.fill.Pieces() {
		if err := f.show(piece); err != nil {
			return buf, fmt.Errorf("merge a piece: %w", err)
		}
		if copies {
			encoded = encoded[:0]
		}
		encoded = key.putElements(encoded) // first, so that the indexes know that the store lacks rows
		key.updateIndexes()
		journalElements(w, key)
	}
	k.ShowPiece(view)
	return key.putRows(w, news, false, buf), nil
}

// show makes a piece the key's view, merged with the stored versions of its elements.
func (f *Filler) show(piece []object.ElementState) error {
	k := f.key.state
	if !f.merges {
		k.ShowPiece(piece)
		return nil
	}
	stored, err := f.stored(piece)
	if err != nil {
		return err
	}
	k.ShowPiece(stored)
	lost, err := k.Merge(&object.KeyState{Elements: piece})
	if lost != nil {
		f.Lost = append(f.Lost, lost)
	}
	return err
}

// stored returns the stored versions of the elements of a piece. Usually the fill's clear covers them all, and nothing is read.
func (f *Filler) stored(piece []object.ElementState) (found []object.ElementState, err error) {
	key := f.key
	if !key.state.Row.Tombstone.Before(f.latest) {
		return nil, nil
	}
	add := func(sub []byte, e *object.ElementRow) bool {
		if i, ok := object.FindElement(piece, sub); ok {
			found = append(found, object.ElementState{Sub: piece[i].Sub, Row: e.Clone()})
		}
		return true
	}
	if f.pack != nil {
		f.pack.All()(add)
		return found, nil
	}
	err = key.scan(elementcache.Range{Owner: key.rowKey(nil), From: piece[0].Sub, To: successor(piece[len(piece)-1].Sub)}, add)
	return found, err
}
