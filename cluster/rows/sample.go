package rows

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/cluster/rows/elementcache"
	"github.com/rondokv/rondo/datatype/object"
)

// Unwalked is the error of a Load with Scratch.MayWalk that needs a walk over all elements of a key. The driver takes a snapshot in the same
// step, calls Walk without the partition's lock, and runs the operation again.
type Unwalked struct {
	Elements int // about how many the walk reads

	window *elementcache.Window
	owner  []byte // the engine key of the key row
	kind   byte
	clear  object.Stamp
}

func (*Unwalked) Error() string { return "rows: the names of the elements are not in memory" }

// Walk reads the names of the elements. scan is Reader.Scan.
func (u *Unwalked) Walk(scan func(lo, hi []byte, fn func(key, row []byte) bool) error) error {
	return u.window.Fill(func(add func(sub []byte)) error {
		var e object.ElementRow
		var bad error
		err := scan(append(slices.Clip(u.owner), u.kind), append(slices.Clip(u.owner), u.kind+1), func(key, row []byte) bool {
			if bad = e.DecodeRow(row); bad == nil && !deleted(key[len(u.owner):], &e, u.clear) {
				add(key[len(u.owner):])
			}
			return bad == nil
		})
		return readError(err, bad)
	})
}

// loadSample reads the elements of a sample, or all elements if they are not many more.
func (key Key) loadSample(s *Scratch, sample *object.Sample) error {
	k := key.state
	if err := key.Count(); err != nil {
		return err
	}
	if k.AllElements || k.Row.Packed != nil || !key.isLong() || k.Alive() <= 2*sample.Most {
		return key.loadInPlaceOf(sample)
	}
	if k.Count(sample.Kind) == 0 || sample.Cursor >= object.HashEnd {
		sample.Subs, sample.End = nil, object.HashEnd
		return nil
	}
	u := Unwalked{Elements: k.Alive(), owner: key.rowKey(nil), kind: sample.Kind, clear: k.Clear}
	u.window = key.opts.Elements.Open(u.owner, k.Clear, sample)
	if s.MayWalk && !u.window.Filled() {
		return new(u)
	}
	if err := u.Walk(key.host.Scan); err != nil {
		return err
	}
	if sample.Pick {
		return key.loadPicks(s, sample, u.window)
	}
	return key.loadPage(s, sample, u.window)
}

// loadInPlaceOf reads all elements in place of a sample.
func (key Key) loadInPlaceOf(sample *object.Sample) error {
	sample.Subs, key.state.Scope = nil, object.ScopeCount
	if key.state.AllElements {
		return nil
	}
	return key.loadWhole(true)
}

func (key Key) loadPicks(s *Scratch, sample *object.Sample, w *elementcache.Window) error {
	for _, sub := range sample.Subs {
		if err := key.loadElement(s, sub); err != nil {
			return err
		}
	}
	for len(sample.Subs) < sample.Most {
		sub := w.Pick()
		if sub == nil { // the fields have expired
			return key.loadInPlaceOf(sample)
		}
		if err := key.loadIfAlive(s, sample, w, sub); err != nil {
			return err
		}
	}
	return nil
}

func (key Key) loadPage(s *Scratch, sample *object.Sample, w *elementcache.Window) error {
	sample.Subs = nil
	subs, end := w.Page(sample.Cursor, sample.Most)
	slices.SortFunc(subs, bytes.Compare) // the view is sorted
	for _, sub := range subs {
		if err := key.loadIfAlive(s, sample, w, sub); err != nil {
			return err
		}
	}
	sample.End = end
	return nil
}

// loadIfAlive adds an element to the sample and to the view. A dead element is removed from the window instead.
func (key Key) loadIfAlive(s *Scratch, sample *object.Sample, w *elementcache.Window, sub []byte) error {
	e, stored, err := key.readElement(s, sub)
	if err != nil {
		return err
	}
	if !stored || !key.state.Shows(&e) {
		w.Remove(sub)
		return nil
	}
	if at, known := key.state.FindElement(sub); !known {
		key.state.InsertElement(at, sub).Row = e
	}
	sample.Subs = append(sample.Subs, sub)
	return nil
}

// fixPicks replaces random picks with what replicas compare: the picked elements, or else all.
func fixPicks(rs *object.ReadSet, keys []object.KeyState) {
	var named []object.ElementRef
	rs.Elements = slices.DeleteFunc(rs.Elements, func(e object.ElementRef) bool {
		if e.Sample == nil || !e.Sample.Pick {
			return false
		}
		for _, sub := range e.Sample.Subs {
			named = append(named, object.ElementRef{Key: e.Key, Sub: sub})
		}
		if e.Sample.Named() {
			return true
		}
		if named = append(named, object.ElementRef{Key: e.Key, Count: true}); keys[e.Key].AllElements {
			named = append(named, object.ElementRef{Key: e.Key, Long: true, InView: true})
		}
		return true
	})
	rs.Elements = append(rs.Elements, named...)
}
