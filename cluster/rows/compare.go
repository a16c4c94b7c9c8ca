package rows

import (
	"bytes"
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// Replicas must agree on what a run holds. So the coordinator finds in its own rows where the run ends, and asks the others for their digest of
// that range. A run through index rows needs more: a member that was found here may have been removed or moved there, and no range would tell.
// So these members are also asked for by name. A position or a rank depends on all elements, so replicas compare the digest of all.

// maxNamed is the largest number of elements that replicas are asked for by name. For more, the digest of all is cheaper.
const maxNamed = 1000

// FixRuns replaces the runs of rs with the ranges that they covered in keys, and adds what replicas must compare beside them. It does not
// modify the array of rs.Elements.
func FixRuns(rs *object.ReadSet, keys []object.KeyState) {
	rs.Elements = slices.Clone(rs.Elements)
	for i := range keys {
		fixIndexed(rs, i, &keys[i])
	}
	next := make([]int, len(keys)) // by key: which of its Runs belongs to its next reference
	for i := range rs.Elements {
		e := &rs.Elements[i]
		if e.Run == nil || keys[e.Key].AllElements {
			continue
		}
		if at := next[e.Key]; !ofIndexRows(e.Run) || keys[e.Key].Scope != object.ScopeCount {
			e.Run = &keys[e.Key].Runs[at]
		}
		next[e.Key]++
	}
}

// fixIndexed decides how replicas compare the runs of a key that were read through an index.
func fixIndexed(rs *object.ReadSet, key int, k *object.KeyState) {
	all, named := false, byte(0)
	for i := range rs.Elements {
		e := &rs.Elements[i]
		switch {
		case e.Key != key || e.Run == nil:
		case !ofIndexRows(e.Run):
			all = all || e.Run.OfAll()
		case k.AllElements:
			e.Run = nil
		default:
			all, named = all || e.Run.OfAll(), indexedKind(e.Run.From[0])
		}
	}
	switch {
	case k.AllElements:
	case all || named != 0 && (k.Scope == object.ScopeCount || len(k.Elements) > maxNamed):
		k.Scope = object.ScopeCount
		rs.Elements = append(rs.Elements, object.ElementRef{Key: key, Count: true})
	case named != 0:
		for i := range k.Elements {
			if sub := k.Elements[i].Sub; sub[0] == named {
				rs.Elements = append(rs.Elements, object.ElementRef{Key: key, Sub: sub})
			}
		}
	}
}

func ofIndexRows(r *object.Run) bool { return len(r.From) > 0 && isIndexRow(r.From[0]) }

// Counted reports whether the digest of all elements stands for a fixed run, so that replicas are not asked for its range.
func Counted(k *object.KeyState, r *object.Run) bool {
	return k.Scope == object.ScopeCount && indexOf(r) != nil
}

// Unconfirmed yields the live elements in the fixed runs of a key whose tombstones other replicas would not have reported.
func Unconfirmed(rs *object.ReadSet, key int, k *object.KeyState, yield func(*object.ElementState) bool) {
	for _, ref := range rs.Elements {
		r := ref.Run
		if ref.Key != key || r == nil || k.AllElements {
			continue
		}
		indexed := ofIndexRows(r)
		if indexed && k.Scope == object.ScopeCount || !indexed && r.Low == nil && r.High == nil {
			continue
		}
		for i := range k.Elements {
			e := &k.Elements[i]
			silent := r.Holds(e.Sub) && r.Bare(e.Sub)
			if indexed {
				silent = e.Sub[0] == indexedKind(r.From[0]) && !names(rs, key, e.Sub)
			}
			if silent && k.Shows(&e.Row) && !yield(e) {
				return
			}
		}
	}
}

// names reports whether a read set asks for an element by its name.
func names(rs *object.ReadSet, key int, sub []byte) bool {
	return slices.ContainsFunc(rs.Elements, func(e object.ElementRef) bool { return e.Key == key && bytes.Equal(e.Sub, sub) })
}

// ErrMany says that a key differs in many elements from that of a coordinator which does not want them all.
var ErrMany = errors.New("rows: many elements differ")

// LoadDifference reads what a coordinator needs to see of a key whose digest differs from its own. few says that the two differ only in the
// elements that are loaded or that ask names. If that is not known and onlyFew is set, the error may be ErrMany.
func (key Key) LoadDifference(s *Scratch, ask *wire.KeyRead, onlyFew bool) (few bool, err error) {
	if few, err = key.differRecently(s, ask); few || err != nil {
		return few, err
	}
	if onlyFew && ask.Count && key.state.Track {
		return false, ErrMany
	}
	return false, key.disagree()
}

// disagree reads what the asker needs to see of a key's elements when its digest is another, beside the elements that it named.
func (key Key) disagree() error {
	k := key.state
	switch {
	case !k.Row.HasElements || k.AllElements || k.Scope == object.ScopeElements:
		return nil
	case k.Scope == object.ScopeType:
		return key.loadSome(true)
	}
	return key.LoadAll()
}

// LoadForMerge reads the stored versions of the elements that replicas have sent in reply to ask. Call it before in is merged.
func (key Key) LoadForMerge(s *Scratch, ask *wire.KeyRead, in *object.KeyState) error {
	k := key.state
	if !k.Row.HasElements {
		return nil
	}
	var err error
	switch {
	case in.Scope != object.ScopeElements:
		err = key.disagree()
	case ask.Rest != 0: // the replicas sent only their differences, and may lack what ask names
		err = key.loadNamed(s, ask)
	}
	if err != nil || k.AllElements {
		return err
	}
	for i := range in.Elements {
		if err := key.loadElement(s, in.Elements[i].Sub); err != nil {
			return err
		}
	}
	return nil
}

// loadNamed reads the elements that a question names.
func (key Key) loadNamed(s *Scratch, ask *wire.KeyRead) error {
	for _, sub := range ask.Elements {
		if err := key.loadElement(s, sub); err != nil {
			return err
		}
	}
	return nil
}
