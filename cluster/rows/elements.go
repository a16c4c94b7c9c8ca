package rows

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/rows/elementcache"
	"github.com/rondokv/rondo/datatype/object"
)

// loadElement reads one element into the view.
func (key Key) loadElement(s *Scratch, sub []byte) error {
	k := key.state
	at, known := k.FindElement(sub)
	if !k.Row.HasElements || known || isAnyElement(sub) {
		return nil
	}
	e, stored, err := key.readElement(s, sub)
	if stored {
		k.Elements = elementcache.Grow(k.Elements, 1)
		k.InsertElement(at, sub).Row = e
		key.budget.take(sub, &e)
	}
	return cmp.Or(err, key.budget.Err())
}

// transientBytes is enough for the row of a page.
const transientBytes = object.PageSize + 128

// loadTransient is loadElement into a buffer that the next call overwrites. So it takes nothing from the budget.
func (key Key) loadTransient(s *Scratch, sub []byte) error {
	at, known := key.state.FindElement(sub)
	if known {
		return nil
	}
	if s.transient == nil {
		s.transient = make([]byte, 0, transientBytes)
	}
	e, stored, err := key.readElementInto(s.transient, s, sub)
	if stored {
		key.state.InsertElement(at, sub).Row = e
	}
	return err
}

// readElement returns the stored version of an element.
func (key Key) readElement(s *Scratch, sub []byte) (e object.ElementRow, stored bool, err error) {
	return key.readElementInto(nil, s, sub)
}

// readElementInto is readElement with an empty buffer for the row.
func (key Key) readElementInto(buf []byte, s *Scratch, sub []byte) (e object.ElementRow, stored bool, err error) {
	if packed := key.state.Row.Packed; packed != nil {
		e, stored = packed.Find(sub)
		return e, stored, nil
	}
	s.key = append(key.appendRowKey(s.key[:0]), sub...)
	row, known := key.opts.Elements.Get(s.key)
	if !known {
		row, err = key.host.Get(buf, s.key)
	}
	if err == nil && row != nil {
		err = e.DecodeRow(row)
	}
	if err != nil {
		return e, false, fmt.Errorf("read element: %w", err)
	}
	return e, row != nil, nil
}

// LoadAll reads all elements of the key, except those that are needless.
func (key Key) LoadAll() error {
	k := key.state
	k.AllElements, k.LiveOnly, k.Long = true, false, false
	if !k.Row.HasElements {
		return nil
	}
	if k.Row.Packed != nil && len(k.Elements) == 0 {
		k.Elements = k.Row.Packed.AppendElements(elementcache.TakeRoom())
		return nil
	}
	if err := key.budget.admitAll(key.state, key.host.Now()); err != nil {
		return err
	}
	return key.loadSome(false)
}

// loadLive is LoadAll without the deleted elements. REQUIRES: the elements have rows of their own, and are counted.
func (key Key) loadLive() error {
	if err := key.budget.admitAll(key.state, key.host.Now()); err != nil {
		return err
	}
	k := key.state
	have := k.Elements
	k.Elements, k.AllElements, k.LiveOnly = elementcache.TakeRoom(), true, true
	for i := range k.Row.Summaries {
		kind := k.Row.Summaries[i].Kind
		counted, _ := k.Counted(kind)
		if counted.Count == 0 {
			continue
		}
		k.Elements = slices.Grow(k.Elements, int(counted.Count)+len(have))
		in := elementcache.Range{Owner: key.rowKey(nil), From: []byte{kind}, To: []byte{kind + 1}, Keep: true, Fill: true}
		_, err := key.scanLive(in, func(sub []byte, e *object.ElementRow) bool {
			if !deleted(sub, e, k.Clear) && !holdsElement(have, sub) {
				addStored(k, sub, e)
				return key.budget.take(sub, e)
			}
			return true
		})
		if err != nil {
			return err
		}
	}
	k.Elements = append(k.Elements, have...)
	sortElements(k)
	return nil
}

// hasAllRows reports whether a state has every element row that matters, tombstones too.
func hasAllRows(k *object.KeyState) bool { return k.AllElements && !k.LiveOnly }

// Evidence is how many element rows a replica sends of a key when it disagrees about its type, and a living one if there is any. With them
// the asker sees what lives here, and of a small collection also what is dead.
const Evidence = 128

// loadEvidence reads the evidence of a key, with its anchors.
func (key Key) loadEvidence() error {
	err := key.loadSome(true)
	k, s := key.state, new(Scratch)
	for i := 0; i < len(k.Elements) && err == nil; i++ { // an anchor is inserted behind i
		if anchor := anchorOf(k.Elements[i].Sub, &k.Elements[i].Row); anchor != nil {
			err = key.loadElement(s, anchor)
		}
	}
	return err
}

// loadSome reads elements of a key beside those that the view has: all, or as evidence a few of those above the clear.
func (key Key) loadSome(few bool) error {
	k := key.state
	have := k.Elements
	k.Elements = elementcache.TakeRoom()
	seen, lacks := 0, k.ShowsElements()
	err := key.eachElement(true, func(sub []byte, e *object.ElementRow) bool {
		if few {
			if !k.Clear.Before(e.Stamp) {
				return true
			}
			alive := k.Shows(e)
			if seen++; seen > Evidence && !(lacks && alive) {
				return lacks
			}
			lacks = lacks && !alive
		}
		if !holdsElement(have, sub) && !needless(k, sub, e) {
			addStored(k, sub, e)
			return key.budget.take(sub, e)
		}
		return true
	})
	k.Elements = append(k.Elements, have...)
	sortElements(k)
	return err
}

// needless reports whether a view can do without a stored element, because a tombstone of its key or database covers it. In a cluster such rows
// pile up until a round purges them. They are in no summary or digest, and a write treats them as missing. A write of an element with index rows
// needs its stored version, though, to remove that version's index row.
func needless(k *object.KeyState, sub []byte, e *object.ElementRow) bool {
	return !object.MaxOf(k.Database, k.Row.Tombstone).Before(e.Stamp) && k.Row.Packed == nil && !hasIndexRows(sub[0])
}

// eachElement calls fn with the stored elements of a key until it returns false. sub and what the row points to are valid during the call;
// with keep for as long as the key row.
func (key Key) eachElement(keep bool, fn func(sub []byte, e *object.ElementRow) bool) error {
	k := key.state
	if k.Row.Packed == nil {
		return key.scanElements(key.rowKey(nil), keep, fn)
	}
	for sub, e := range k.Row.Packed.All() {
		if !fn(sub, e) {
			break
		}
	}
	return nil
}

// scanElements is eachElement for the element rows under an engine key. It skips the rows of indexes, which lie among them.
func (s *shared) scanElements(owner []byte, keep bool, fn func(sub []byte, e *object.ElementRow) bool) error {
	in := elementcache.Range{Owner: owner, From: []byte{object.FirstKind}, To: []byte{0xff}, Keep: keep, Fill: keep}
	var kind, index byte
	each := func(sub []byte, e *object.ElementRow) bool {
		if sub[0] != kind && isIndexRow(sub[0]) {
			index = sub[0]
			return false
		}
		kind = sub[0]
		return fn(sub, e)
	}
	for {
		if err := s.scan(in, each); err != nil || index == 0 {
			return err
		}
		in.From, index = []byte{index + 1}, 0
	}
}

// scan calls fn with the element rows of a range until it returns false. e is valid during the call.
func (s *shared) scan(in elementcache.Range, fn func(sub []byte, e *object.ElementRow) bool) error {
	in.Fill = in.Fill && !s.host.Pending() // else the store lacks what this step writes
	var bad error
	var e object.ElementRow
	err := s.opts.Elements.Scan(s.host, in, func(sub, row []byte) bool {
		if bad = e.DecodeRow(row); bad != nil {
			return false
		}
		return fn(sub, &e)
	})
	return readError(err, bad)
}

func readError(scan, decode error) error {
	if err := cmp.Or(scan, decode); err != nil {
		return fmt.Errorf("read elements: %w", err)
	}
	return nil
}

// addStored appends a stored element to the view, which the caller sorts. REQUIRES: sub and what the row points to stay valid.
func addStored(k *object.KeyState, sub []byte, e *object.ElementRow) {
	k.Elements = append(RoomForOne(k.Elements), object.ElementState{})
	last := &k.Elements[len(k.Elements)-1]
	last.Sub, last.Row = sub, *e
}

func holdsElement(sorted []object.ElementState, sub []byte) bool {
	_, known := object.FindElement(sorted, sub)
	return known
}

func sortElements(k *object.KeyState) { object.SortElements(k.Elements, object.BySub) }

// sortAdded sorts a view whose first n elements are sorted.
func sortAdded(k *object.KeyState, n int) {
	object.SortElements(k.Elements[n:], object.BySub)
	mergeTail(k.Elements, n)
}

// mergeTail sorts elements of which the first n and the rest are each sorted. It touches only the elements that must move, so a view that
// is loaded run by run is not sorted again for each run.
func mergeTail(all []object.ElementState, n int) {
	if n == 0 || n == len(all) || object.BySub(&all[n-1], &all[n]) < 0 {
		return
	}
	tail := append(elementcache.TakeRoom(), all[n:]...)
	defer elementcache.GiveRoom(tail)
	for i := len(tail) - 1; i >= 0; i-- {
		at, _ := object.FindElement(all[:n], tail[i].Sub)
		copy(all[at+i+1:], all[at:n])
		all[at+i], n = tail[i], at
	}
}
