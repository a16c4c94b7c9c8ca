package rows

import (
	"bytes"

	"github.com/rondokv/rondo/cluster/elementcache"
	"github.com/rondokv/rondo/engine/object"
)

// listIndex finds the elements in the middle of a long list by counting those before them: see ranks. It has no rows.
type listIndex struct{}

func (listIndex) serves(r *object.Run) bool {
	return r.Skip > 0 && len(r.From) > 0 && r.From[0] == object.SubListElement
}

func (listIndex) kinds() (elements, own byte) { return object.SubListElement, 0 }

func (listIndex) rebuild(Key) error { return nil }

// load reads the elements of a list from one place on, counted from an end, and notes in k.Runs which range that is.
func (listIndex) load(key Key, r *object.Run) error {
	k := key.state
	k.Look(key.host.Now())
	if !k.Row.HasElements || k.Row.Packed != nil {
		return key.LoadAll()
	}
	if k.Uncounted() {
		if err := key.Recount(); err != nil {
			return err
		}
	}
	all := k.Count(object.SubListElement)
	covered, margin := *r, key.margin()
	covered.Live = min(r.Skip, margin)
	first := r.Skip - covered.Live
	n := max(all-first, 0)
	if r.Most > 0 {
		n = min(n, covered.Live+r.Most+margin)
	}
	if covered.To = covered.From; n == 0 {
		k.Runs = append(k.Runs, covered)
		return nil
	}
	if r.Last {
		first = all - first - n
	}
	row := key.rowKey(nil)
	each := func(lo, hi []byte, fn func(sub []byte, e *object.ElementRow) bool) error {
		_, err := key.scanLive(elementcache.Range{Owner: row, From: lo, To: hi}, func(sub []byte, e *object.ElementRow) bool {
			return !k.Shows(e) || fn(sub, e)
		})
		return err
	}
	walk := func(lo, hi []byte, fn func(sub []byte) bool) error {
		return each(lo, hi, func(sub []byte, _ *object.ElementRow) bool { return fn(sub) })
	}
	known := key.ranksOf(row, object.SubListElement)
	if known == nil {
		known = key.newRanks(row, object.SubListElement)
	}
	if err := known.count(all, walk); err != nil {
		return err
	}
	from, skip, err := known.seek(first, walk)
	if err != nil {
		return err
	}
	have := k.Elements
	err = each(from, []byte{object.SubListElement + 1}, func(sub []byte, e *object.ElementRow) bool {
		if skip > 0 {
			skip--
			return true
		}
		sub = bytes.Clone(sub)
		if bytes.Equal(covered.From, covered.To) {
			covered.From = sub
		}
		covered.To = append(bytes.Clone(sub), 0)
		if !holdsElement(have, sub) {
			row := e.Clone()
			addStored(k, sub, &row)
		}
		n--
		return n > 0
	})
	sortElements(k)
	k.Runs = append(k.Runs, covered)
	return err
}

// update keeps what is remembered of a list's places in step with its elements.
func (listIndex) update(key Key) {
	k := key.state
	if key.caches == nil || len(key.caches.ranks) == 0 {
		return
	}
	row := key.rowKey(nil)
	known := key.ranksOf(row, object.SubListElement)
	if known == nil {
		return
	}
	for i := range k.Elements {
		e := &k.Elements[i]
		if !e.Dirty() || e.Sub[0] != object.SubListElement {
			continue
		}
		switch lives := k.Shows(&e.Row); {
		case lives && !e.Lived():
			known.add(e.Sub)
		case !lives && e.Lived():
			known.remove(e.Sub)
		}
	}
	known.digest, _ = k.RankedDigest(object.SubListElement)
}
