package coord

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// maxFallbackActors is for how many keys of a partition a fallback remembers its actor.
const maxFallbackActors = 1024

// fallbackActors has the last dot that this node has issued for each key that it wrote as a fallback. Hints have no local fields, so without it
// each write would add an actor to the key's context.
type fallbackActors map[fallbackKey]object.Dot

type fallbackKey struct {
	db   uint8
	name string
}

// resume lets keys loaded from hints continue this node's actor, if the hints know its last dot.
func (a fallbackActors) resume(refs []object.KeyRef, keys []object.KeyState) {
	for i, ref := range refs {
		row := &keys[i].Row
		if last, ok := a[fallbackKey{ref.DB, string(ref.Name)}]; ok && row.Siblings != nil && slices.Contains(row.Siblings.Context, last) {
			row.Own = last.Actor
		}
	}
}

// note records the last dot of this node's actor in a row that is about to be sent.
func (a *fallbackActors) note(ref object.KeyRef, row *object.KeyRow) {
	if row.Siblings == nil {
		return
	}
	key := fallbackKey{ref.DB, string(ref.Name)}
	i := slices.IndexFunc(row.Siblings.Context, func(d object.Dot) bool { return d.Actor == row.Own })
	if i < 0 {
		delete(*a, key)
		return
	}
	if _, known := (*a)[key]; *a == nil || !known && len(*a) >= maxFallbackActors {
		*a = fallbackActors{} // a key without an entry starts a new actor, which is always safe
	}
	(*a)[key] = row.Siblings.Context[i]
}
