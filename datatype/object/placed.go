package object

import (
	"bytes"
	"iter"
	"slices"
)

// Placed yields the subs and values of the elements that a run has from one place on, counted from an end: a run with Skip. It returns false where the view does not
// tell, since changes of other replicas have shifted the run too far.
func (k *KeyState) Placed(r *Run) (iter.Seq2[[]byte, []byte], bool) {
	in, skip := *r, r.Skip
	if !k.SeesAll() {
		i := slices.IndexFunc(k.Runs, func(in Run) bool {
			return in.From[0] == r.From[0] && !in.Tally && in.Skip == r.Skip && in.Most == r.Most && in.Last == r.Last
		})
		if i < 0 {
			return nil, false
		}
		var ok bool
		in = k.Runs[i]
		if skip, ok = k.shifted(&in); !ok {
			return nil, false
		}
	}
	return func(yield func(sub, value []byte) bool) {
		left := r.Most
		for sub, value := range k.InRun(&in) {
			if skip > 0 {
				skip--
				continue
			}
			if left--; !yield(sub, value) || left == 0 {
				return
			}
		}
	}, true
}

// shifted returns how many live elements of a loaded run come before its place, after the changes in the view. It returns false if the range
// lacks some elements of the run.
func (k *KeyState) shifted(in *Run) (skip int, ok bool) {
	skip, live, changed := in.Live, 0, false
	for i := range k.Elements {
		e := &k.Elements[i]
		shows := k.Shows(&e.Row)
		changed = changed || e.dirty
		switch {
		case e.Sub[0] != in.From[0]:
		case in.Holds(e.Sub):
			if shows {
				live++
			}
		case !e.dirty || shows == e.lived || (bytes.Compare(e.Sub, in.From) < 0) == in.Last:
		case shows:
			skip--
		default:
			skip++
		}
	}
	want := k.Count(in.From[0]) - in.Skip
	if in.Most > 0 {
		want = min(want, in.Most)
	}
	if want <= 0 {
		return live, true
	}
	return skip, !changed || skip >= 0 && live-skip >= want
}

// Lived reports whether the stored version of a changed element was alive. REQUIRES: its kind is ranked by its subs.
func (e *ElementState) Lived() bool { return e.lived }
