package dynamo

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/engine/object"
)

// A field expires without a write, so what a key row knows of the number of its fields may be of an earlier time. Nobody walks over all of
// them for that but who asks for their number.

// walkAlong is up to how many elements a write, or the removal of expired fields, counts anew to store the result.
const walkAlong = 1 << 10

// recounted is what a walk has found of a key whose fields had expired, so that the next operation need not walk, and the next write stores it.
type recounted struct {
	key      []byte           // of the key row
	was, now []object.Summary // what the key row said, and what it is to say
	dead     object.Dead
}

// recall takes over the result of the last walk if it was over the same elements.
func (p *Partition) recall(k *object.KeyState, slot object.Slot, ref object.KeyRef) bool {
	last := p.recounted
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
		left := false
		err := p.eachElement(k, slot, ref, false, func(sub []byte, e *object.ElementRow) bool {
			if i, known := k.FindElement(sub); known {
				e = &k.Elements[i].Row
			}
			left = sub[0] == object.SubHashField && k.Shows(e)
			return !left && sub[0] == object.SubHashField
		})
		if err != nil || left {
			return err
		}
	}
	was := slices.Clone(k.Row.Summaries) // they may be in an arena
	if err := p.recount(k, slot, ref); err != nil {
		return err
	}
	p.recounted = &recounted{key: object.AppendRowKey(nil, p.opts.Secret, slot, ref, nil), was: was, now: k.Row.Summaries, dead: k.Row.Dead}
	return nil
}

// Removal is what it takes to remove expired fields of a key from a store.
type Removal struct {
	Writes        []object.Write
	Before, After Presence
}

// RemoveExpired removes an expired field from a node that is alone, up to its watermark g, and all others of its key with it unless they are
// many. The key goes with its last element. There are no writes when nothing has expired.
func (p *Partition) RemoveExpired(slot object.Slot, ref object.KeyRef, sub []byte, g object.HLC) (r Removal, err error) {
	var s scratch
	k := object.KeyState{}
	if _, err := p.loadKey(&k, &s, nil, slot, ref, false); err != nil || !k.Row.HasElements || k.Row.Packed != nil {
		return r, err // what expires is not packed
	}
	r.Before = presenceOf(&k)
	k.Secret = &p.opts.Secret
	if k.Look(g); k.Uncounted() {
		if err := p.recount(&k, slot, ref); err != nil {
			return r, err
		}
	}
	if k.Count(object.SubHashField) <= walkAlong {
		err = p.loadWhole(&k, slot, ref, fromData)
	} else {
		err = p.loadElement(&k, &s, slot, ref, sub, fromData)
	}
	if err != nil {
		return r, fmt.Errorf("remove expired fields: %w", err)
	}
	row := object.AppendRowKey(nil, p.opts.Secret, slot, ref, nil)
	for _, e := range k.CollectExpired(g) {
		w := object.Write{Key: append(bytes.Clone(row), e.Sub...)}
		if !e.Row.IsZero() {
			w.Row = e.Row.AppendRow(nil)
		}
		r.Writes = append(r.Writes, w)
	}
	if len(r.Writes) == 0 {
		return r, nil
	}
	w := object.Write{Key: row}
	if k.AllElements && !k.ShowsElements() {
		r.Writes = RemoveElements(p.host.Scan, row)
		k.ForgetElements()
	}
	if !k.Row.Collect(k.Database, g) {
		w.Row = k.Row.AppendRow(nil)
	}
	r.After = presenceOf(&k)
	r.Writes = append(r.Writes, w)
	return r, nil
}
