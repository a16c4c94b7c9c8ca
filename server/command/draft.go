package command

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/engine/object"
)

// draft is a key as a program sees it: a copy of the view's key, with the program's changes applied. The view itself stays as it is stored.
type draft struct {
	object.KeyState
	clear  object.Stamp     // of the view's key
	counts []object.Summary // of the view's key, which replaces the slice and never changes it
	loaded int              // bytes of the view's key, as loadedSize counts them; 0 until a script uses the key
	large  map[string]int   // the changes that hold large values, by sub; that of a string is empty
}

// copyFrom makes the draft show a key of the view. REQUIRES: Look was called with the operation's stamp.
func (d *draft) copyFrom(from *object.KeyState) {
	room := d.Elements[:0]
	if room == nil {
		room = []object.ElementState{} // for nil, Apply would take memory of the view's arena, which release must not keep
	}
	d.KeyState, d.clear, d.counts = *from, from.Clear, from.Row.Summaries
	d.Elements, d.Runs = append(room, from.Elements...), joinRuns(from.Runs)
}

// keptElements limits the buffer that a released draft keeps.
const keptElements = 64

// release empties the draft for another evaluation.
func (d *draft) release() {
	room := d.Elements[:cap(d.Elements)]
	if *d = (draft{}); len(room) <= keptElements {
		clear(room)
		d.Elements = room[:0]
	}
}

// show sets k to the key as a command at that time sees it.
//
// Once the key was deleted, replaced or has expired during the program, every stored element is dead, and the draft holds all that live.
// The ranks and counts in Runs are those of the stored elements, so the command must not use them.
func (d *draft) show(k *object.KeyState, now object.HLC) {
	d.Look(now)
	*k = d.KeyState
	k.AllElements = k.AllElements || d.clear.Before(d.Clear)
}

// recounted reports whether a load has counted the stored elements again, because fields have expired. The draft's counts are wrong then.
func (d *draft) recounted(from *object.KeyState) bool {
	return !slices.Equal(d.counts, from.Row.Summaries)
}

// addElement adds one element that the view has gained, and returns its size.
func (d *draft) addElement(from *object.KeyState, sub []byte) int {
	i, ok := from.FindElement(sub)
	if !ok {
		return 0
	}
	if at, known := d.FindElement(sub); !known {
		d.Elements = slices.Insert(d.Elements, at, from.Elements[i])
	}
	return elementSize(&from.Elements[i])
}

// addElements adds the elements that the view has gained.
func (d *draft) addElements(from *object.KeyState) {
	d.AllElements, d.Runs, d.Scope = from.AllElements, joinRuns(from.Runs), from.Scope
	old := d.Elements
	if len(old) == 0 {
		d.Elements = append(old, from.Elements...)
		return
	}
	merged := make([]object.ElementState, 0, max(len(old), len(from.Elements)))
	for i := range from.Elements {
		e := &from.Elements[i]
		for len(old) > 0 && string(old[0].Sub) < string(e.Sub) {
			merged, old = append(merged, old[0]), old[1:]
		}
		if len(old) > 0 && string(old[0].Sub) == string(e.Sub) {
			merged, old = append(merged, old[0]), old[1:]
			continue
		}
		merged = append(merged, *e)
	}
	d.Elements = append(merged, old...)
}

// joinRuns makes one of ranges that meet: who looks how far the view reaches sees the first one only. Those that depend on all members stay
// as they are, behind the others.
func joinRuns(runs []object.Run) []object.Run {
	if len(runs) < 2 {
		return runs
	}
	sorted := slices.Clone(runs)
	slices.SortFunc(sorted, func(a, b object.Run) int {
		if a.OfAll() != b.OfAll() {
			if a.OfAll() {
				return 1
			}
			return -1
		}
		return bytes.Compare(a.From, b.From)
	})
	joined := sorted[:1]
	for _, r := range sorted[1:] {
		switch last := &joined[len(joined)-1]; {
		case r.OfAll() || bytes.Compare(r.From, last.To) > 0:
			joined = append(joined, r)
		case bytes.Compare(r.To, last.To) > 0:
			last.To = r.To
		}
	}
	return joined
}
