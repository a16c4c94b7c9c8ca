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
	for _, sub := range sortedSubs(sample.Subs) {
		if err := key.loadElement(s, sub); err != nil {
			return err
		}
	}
	for len(sample.Subs) < sample.Most {
		picks := make([][]byte, sample.Most-len(sample.Subs))
		for i := range picks {
			if picks[i] = w.Pick(); picks[i] == nil { // the fields have expired
				return key.loadInPlaceOf(sample)
			}
		}
		alive, err := key.loadAlive(s, w, picks)
		if err != nil {
			return err
		}
		sample.Subs = append(sample.Subs, alive...)
	}
	return nil
}

func (key Key) loadPage(s *Scratch, sample *object.Sample, w *elementcache.Window) (err error) {
	subs, end := w.Page(sample.Cursor, sample.Most)
	sample.Subs, err = key.loadAlive(s, w, subs)
	sample.End = end
	return err
}

// loadAlive adds the live elements among some subs to the view, and returns their subs in the given order. A dead element is removed from the
// window instead.
func (key Key) loadAlive(s *Scratch, w *elementcache.Window, subs [][]byte) ([][]byte, error) {
	k, had := key.state, len(key.state.Elements)
	defer sortAdded(k, had)
	var dead [][]byte
	for _, sub := range sortedSubs(subs) {
		e, stored, err := key.readElement(s, sub)
		switch {
		case err != nil:
			return nil, err
		case !stored || !k.Shows(&e):
			w.Remove(sub)
			dead = append(dead, sub)
		case holdsElement(k.Elements[:had], sub):
		case !key.budget.take(sub, &e):
			return nil, key.budget.Err()
		default:
			addStored(k, sub, &e)
		}
	}
	return slices.DeleteFunc(subs, func(sub []byte) bool {
		_, found := slices.BinarySearchFunc(dead, sub, bytes.Compare)
		return found
	}), nil
}

// sortedSubs returns the different subs in the order of a view. A load in that order moves no element of the view.
func sortedSubs(subs [][]byte) [][]byte {
	sorted := slices.Clone(subs)
	slices.SortFunc(sorted, bytes.Compare)
	return slices.CompactFunc(sorted, bytes.Equal)
}

// fixPicks replaces random picks with what replicas compare: the picked elements, or else all.
func fixPicks(rs *object.ReadSet, keys []object.KeyState) {
	var named []object.ElementRef
	rs.Elements = slices.DeleteFunc(rs.Elements, func(e object.ElementRef) bool {
		if e.Sample == nil || !e.Sample.Pick {
			return false
		}
		for _, sub := range sortedSubs(e.Sample.Subs) {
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
