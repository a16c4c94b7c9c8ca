package rows

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/rondokv/rondo/cluster/rows/elementcache"
	"github.com/rondokv/rondo/datatype/object"
)

// A run (object.Run) is a range of neighbouring elements, such as the first ten of a list. This file loads runs, and records the range that
// each load has covered, so that the other replicas can compare the same range. A load skips known tombstones: those beyond the edges,
// which are the first and last live element (edge.go), and those in gaps (gap.go). A range without known live elements is bare: replicas
// compare only live elements there. See docs/design/collections.md#deleted-elements.

// usualRun is for how many elements a run makes room at once.
const usualRun = 4

// loadRun reads a run of elements, beside those that the view has, and notes in k.Runs which range that is.
func (key Key) loadRun(r *object.Run) error {
	k := key.state
	k.Look(key.host.Now())
	covered, read := key.withinEdges(r)
	most := r.Most
	if most > 0 && !bytes.HasPrefix(r.From, []byte{object.SubStringPage}) { // no other operation takes pages away
		most += key.host.Contended(key.ref)
	}
	have := k.Elements
	if k.Row.HasElements {
		k.Elements = elementcache.Grow(have, usualRun)
	}
	live := 0
	var near, far []byte // the living elements that came first and last
	take := func(sub []byte, e *object.ElementRow) bool {
		shows := k.Shows(e)
		if !shows && covered.Bare(sub) {
			return true
		}
		if !key.budget.admit(k, sub, e) {
			return false
		}
		if len(have) == 0 || !holdsElement(have, sub) {
			addStored(k, sub, e)
		}
		if shows {
			if live++; live == 1 {
				near = sub
			}
			far = sub
		}
		if live < most || most == 0 {
			return true
		}
		if r.Last {
			covered.From = bytes.Clone(sub)
		} else {
			covered.To = append(bytes.Clone(sub), 0)
		}
		return false
	}
	jumped, err := key.eachOfRun(&read, !r.Compared || allBare(r), take)
	err = cmp.Or(err, key.budget.Err()) // the edges of a run that was cut short must not be remembered
	if jumped || allBare(r) {
		covered.Low = covered.To // replicas compare only what lives: see FixRuns
	}
	if err == nil && k.Row.HasElements && k.Row.Packed == nil {
		key.rememberEdges(&covered, near, far, r.Last)
	}
	if r.Last {
		slices.Reverse(k.Elements[len(have):])
	}
	mergeTail(k.Elements, len(have))
	k.Runs = append(k.Runs, covered)
	return err
}

// eachOfRun calls fn with the stored elements between the bounds of a run, from its end on where Last is set, until it returns false. sub and
// what the row points to stay valid as long as the key row. With mayJump it may leave out deleted elements, and reports whether it has.
func (key Key) eachOfRun(r *object.Run, mayJump bool, fn func(sub []byte, e *object.ElementRow) bool) (jumped bool, err error) {
	k := key.state
	if !k.Row.HasElements {
		return false, nil
	}
	if k.Row.Packed != nil {
		eachPacked(k.Row.Packed, r, fn)
		return false, nil
	}
	edge := r.Last && r.High != nil || !r.Last && r.Low != nil
	in := elementcache.Range{Owner: key.rowKey(nil), From: r.From, To: r.To, Back: r.Last, Keep: true, Fill: true, Edge: edge, Dense: key.host.Standalone()}
	if mayJump && ofOneKind(r) {
		return key.scanLive(in, fn)
	}
	return false, key.scan(in, fn)
}

// allBare reports whether replicas compare only the live elements of a run.
func allBare(r *object.Run) bool { return r.Low != nil && bytes.Compare(r.Low, r.To) >= 0 }

func ofOneKind(r *object.Run) bool {
	return len(r.From) > 0 && len(r.To) > 0 && (r.To[0] == r.From[0] || len(r.To) == 1 && r.To[0] == r.From[0]+1)
}

func eachPacked(p object.Pack, r *object.Run, fn func(sub []byte, e *object.ElementRow) bool) {
	all := p.AppendElements(elementcache.TakeRoom())
	defer elementcache.GiveRoom(all)
	for i := range all {
		e := &all[i]
		if r.Last {
			e = &all[len(all)-1-i]
		}
		if r.Holds(e.Sub) && !fn(e.Sub, &e.Row) {
			return
		}
	}
}
