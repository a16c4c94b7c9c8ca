package jsonpath

import "github.com/rondokv/rondo/datatype/jsonvalue"

// selector is one step of a path. It passes the values that it selects at a match to the rest of the walk.
type selector interface{ apply(at Match, rest walk) }

// walk is the remainder of a path. It runs depth first, so only the final matches take memory.
type walk struct {
	*Evaluator
	selectors []selector
	found     func(Match)
}

func (w walk) from(at Match) {
	switch {
	case !w.spend(1):
	case len(w.selectors) == 0:
		w.found(at)
	default:
		w.selectors[0].apply(at, walk{w.Evaluator, w.selectors[1:], w.found})
	}
}

func (m Match) child(i int) Match { return Match{Value: m.Value.Child(i), Depth: m.Depth + 1} }

// item is child for an index of the whole array. REQUIRES: the item is loaded; see Path.NextItems.
func (m Match) item(i int) Match { return m.child(i - int(m.Value.Before)) }

func arrayLen(v *jsonvalue.Value) int {
	if v.Kind != jsonvalue.Array {
		return 0
	}
	return v.Size()
}

type member string

func (s member) apply(at Match, rest walk) {
	i := at.Value.Find(string(s))
	compared := i
	if i < 0 {
		compared = len(at.Value.Members)
	}
	if rest.spend(compared*(1+len(s)/bytesPerStep)) && i >= 0 {
		rest.from(at.child(i))
	}
}

// index counts from the end if it is negative.
type index int

func (s index) apply(at Match, rest walk) {
	i, n := int(s), arrayLen(at.Value)
	if i < 0 {
		i += n
	}
	if 0 <= i && i < n {
		rest.from(at.item(i))
	}
}

// slice excludes its end. Invariant: step > 0.
type slice struct{ start, end, step int }

func (s slice) apply(at Match, rest walk) {
	n := arrayLen(at.Value)
	for i, end := Clamp(s.start, n), Clamp(s.end, n); i < end; i += min(s.step, n) {
		rest.from(at.item(i))
	}
}

// Clamp returns the position from 0 to n that is nearest to index i of n items. A negative index counts from the end.
func Clamp(i, n int) int {
	if i < 0 {
		return max(0, i+n)
	}
	return min(i, n)
}

type wildcard struct{}

func (wildcard) apply(at Match, rest walk) {
	for i := range at.Value.Len() {
		rest.from(at.child(i))
	}
}

// descent selects a value and all arrays and objects in it. Another selector always follows.
type descent struct{}

func (s descent) apply(at Match, rest walk) {
	rest.from(at)
	for i := 0; i < at.Value.Len() && rest.spend(1); i++ {
		if child := at.child(i); child.Value.Kind == jsonvalue.Array || child.Value.Kind == jsonvalue.Object {
			s.apply(child, rest)
		}
	}
}

type union []selector

func (s union) apply(at Match, rest walk) {
	for i := 0; i < len(s) && rest.spend(1); i++ {
		s[i].apply(at, rest)
	}
}

type filter struct{ condition }

func (s filter) apply(at Match, rest walk) {
	for i := 0; i < at.Value.Len() && rest.spend(1); i++ {
		if child := at.child(i); s.holds(rest.Evaluator, child.Value) {
			rest.from(child)
		}
	}
}
