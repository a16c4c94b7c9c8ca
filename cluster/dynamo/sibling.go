package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/engine/object"
)

// A write of a key that keeps siblings is never stamped again: it would replace values that it has not seen, or leave its own value twice.
// So it gathers first, even if its command is blind. Only a write that fallbacks may acknowledge stays blind.

// gathersSiblings reports whether a blind operation has to gather because one of its keys keeps siblings.
func gathersSiblings(en *env, r *call, reads *object.ReadSet) bool {
	return reads.Blind && !takesFallbacks(r) && slices.ContainsFunc(reads.Keys, en.keepsSiblings)
}

// keepsSiblings reports whether a key has the rule "conflict: siblings".
func (en *env) keepsSiblings(key object.KeyRef) bool {
	return en.opts.KeepsSiblings != nil && en.opts.KeepsSiblings(key.Name)
}

// siblingLevel returns the level at which such an operation gathers. It ignores the read level, so that the write needs no more nodes than a
// blind write.
func siblingLevel(write quorum.Choice, replicas int) quorum.Choice {
	if write.Level.Majority(replicas) {
		return quorum.Choice{Level: quorum.Quorum}
	}
	return write
}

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
