package dynamo

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/cluster/elementcache"
	"github.com/rondokv/rondo/engine/object"
)

// A field expires without a write, so what a key row knows of the number of its fields may be of an earlier time. Nobody walks over all of
// them for that but who asks for their number.

// walkAlong is up to how many elements a write counts anew to store the result.
const walkAlong = 1 << 10

// walked is what walks over the fields of one stale key have found, so that a run of operations on the key does not repeat them.
type walked struct {
	key      []byte           // of the key row
	was, now []object.Summary // what the key row said, and what the next write is to store; nil if the fields were not counted
	dead     object.Dead
	survivor []byte // the sub of a field that was alive; nil for none
	long     bool   // the key has too many rows, with its tombstones, to be counted along with a write
}

// walkedOf returns what is remembered of a key, which may be nothing. It takes the place of any other key.
func (p *Partition) walkedOf(slot object.Slot, ref object.KeyRef) *walked {
	key := object.AppendRowKey(nil, p.opts.Secret, slot, ref, nil)
	if p.walked == nil || !bytes.Equal(p.walked.key, key) {
		p.walked = &walked{key: key}
	}
	return p.walked
}

// recall takes over the result of the last count if it was over the same elements.
func (p *Partition) recall(k *object.KeyState, slot object.Slot, ref object.KeyRef) bool {
	last := p.walked
	if last == nil || !slices.Equal(last.was, k.Row.Summaries) || !bytes.Equal(last.key, object.AppendRowKey(nil, p.opts.Secret, slot, ref, nil)) {
		return false
	}
	k.Row.Summaries, k.Row.Dead = last.now, last.dead
	return !k.Stale()
}

// countExpired makes a stale key fit for what its operation asks: whether any element is left, or how many are.
func (p *Partition) countExpired(k *object.KeyState, slot object.Slot, ref object.KeyRef) error {
	switch {
	case p.recall(k, slot, ref):
		return nil
	case k.AllElements:
		k.Recount(func(func([]byte, *object.ElementRow) bool) {})
		return nil
	case k.Scope == object.ScopeElements && k.ExpireAt() == 0:
		return nil // the elements that it names say what it needs to know
	case k.Scope != object.ScopeCount:
		if lives, err := p.fieldLives(k, slot, ref); err != nil || lives {
			return err
		}
	}
	was := slices.Clone(k.Row.Summaries) // they may be in an arena
	if err := p.recount(k, slot, ref); err != nil {
		return err
	}
	last := p.walkedOf(slot, ref)
	last.was, last.now, last.dead = was, k.Row.Summaries, k.Row.Dead
	return nil
}

// fieldLives reports whether any field of a key is alive. It begins with the field that it found the last time: the expired fields before that
// are removed a few at a time, and each of these operations asks again.
func (p *Partition) fieldLives(k *object.KeyState, slot object.Slot, ref object.KeyRef) (lives bool, err error) {
	last := p.walkedOf(slot, ref)
	look := func(sub []byte, e *object.ElementRow) bool {
		if i, known := k.FindElement(sub); known {
			e = &k.Elements[i].Row
		}
		if lives = sub[0] == object.SubHashField && k.Shows(e); lives {
			last.survivor = bytes.Clone(sub)
		}
		return !lives && sub[0] == object.SubHashField
	}
	if last.survivor != nil && k.Row.Packed == nil {
		err = p.scanSubs(elementcache.Range{Owner: last.key, From: last.survivor, To: []byte{object.SubHashField + 1}}, look)
	}
	if err == nil && !lives {
		err = p.eachElement(k, slot, ref, false, look)
	}
	return lives, err
}

// countsAlong reports whether a write is to count the fields of a stale key anew, because they have few rows.
func (p *Partition) countsAlong(k *object.KeyState, slot object.Slot, ref object.KeyRef) bool {
	switch {
	case k.Count(object.SubHashField) > walkAlong:
		return false
	case p.alone: // it keeps no tombstones
		return true
	}
	last, rows := p.walkedOf(slot, ref), 0
	if !last.long {
		err := p.eachElement(k, slot, ref, false, func([]byte, *object.ElementRow) bool {
			rows++
			return rows <= 2*walkAlong
		})
		last.long = err == nil && rows > 2*walkAlong
	}
	return !last.long
}
