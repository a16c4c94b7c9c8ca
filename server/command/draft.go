package command

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/engine/object"
)

// addElement gives a state one element that the view has gained. Where it had to read all, it has all.
func addElement(k, from *object.KeyState, sub []byte) {
	if from.AllElements && !k.AllElements {
		addElements(k, from)
		return
	}
	if i, ok := from.FindElement(sub); ok {
		if at, known := k.FindElement(sub); !known {
			k.Elements = slices.Insert(k.Elements, at, from.Elements[i])
		}
	}
}

// addElements gives a state the elements that the view has gained.
func addElements(k, from *object.KeyState) {
	k.AllElements, k.Runs, k.Scope = from.AllElements, joinRuns(from.Runs), from.Scope
	old := k.Elements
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
	k.Elements = append(merged, old...)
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
