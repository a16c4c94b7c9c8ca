package object

import (
	"bytes"
	"slices"
)

// The elements of a view are sorted, so inserting one moves all behind it. Many elements are therefore inserted in one pass.

// manyInserts is the number of elements from which that pays.
const manyInserts = 32

// PrepareChanges adds an element without a row for each element that the changes write and their key lacks. Apply then moves no element.
// stateOf returns the state of a Change.Key, or nil to leave that key out. REQUIRES: the changes are applied next.
func PrepareChanges(changes []Change, stateOf func(key int) *KeyState) {
	if len(changes) < manyInserts {
		return
	}
	var lacking [][][]byte // by key
	for i := range changes {
		c := &changes[i]
		k := stateOf(c.Key)
		if len(c.Sub) == 0 || k == nil {
			continue
		}
		if _, known := k.FindElement(c.Sub); !known {
			for len(lacking) <= c.Key {
				lacking = append(lacking, nil)
			}
			lacking[c.Key] = append(lacking[c.Key], c.Sub)
		}
	}
	for key, subs := range lacking {
		if len(subs) == 0 {
			continue
		}
		slices.SortFunc(subs, bytes.Compare)
		subs = slices.CompactFunc(subs, bytes.Equal)
		added := make([]ElementState, len(subs))
		for i, sub := range subs {
			added[i].Sub = sub
		}
		stateOf(key).insertSorted(added)
	}
}

// insertSorted adds elements to the view, which may keep the slice. REQUIRES: they are sorted, and the view has none of them.
func (k *KeyState) insertSorted(added []ElementState) {
	if len(added) == 0 {
		return
	}
	if len(k.Elements) == 0 {
		k.Elements = added
		return
	}
	old := len(k.Elements)
	k.Elements = append(k.Elements, added...)
	for to := len(k.Elements) - 1; len(added) > 0; to-- {
		last := len(added) - 1
		if old > 0 && bytes.Compare(k.Elements[old-1].Sub, added[last].Sub) > 0 {
			old--
			k.Elements[to] = k.Elements[old]
		} else {
			k.Elements[to], added = added[last], added[:last]
		}
	}
}
