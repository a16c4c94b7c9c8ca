package object

import (
	"bytes"
	"iter"
	"slices"
)

// Run is a range of a key's elements, in the order of their subs: those from From on that are below To. With Most it ends behind so many
// that live, counted from its beginning, or from its end where Last is set.
//
// An operation asks for as many as it is likely to need. Others may have been removed by the time that it runs, and replicas may know of
// removals that its node does not. So it has to look whether KeyState.Reaches says that the view has enough. If not it calls
// Mutation.ReadMore, and asks for more when its Reads are called again.
//
// A run whose bounds are subs of the index by score (IndexSub) is one of members in the order of their ranks: see KeyState.Ranked. Such a run may
// have Skip and Tally, and one of a list's elements Skip (see KeyState.Placed). They depend on all elements, so replicas compare all.
type Run struct {
	From, To []byte
	Most     int // 0 for all
	Last     bool

	Skip  int    // leave out so many that live first
	Tally bool   // only how many live is wanted: see KeyState.Tally
	Match *Match // only the elements with a value are wanted: see KeyState.Search; nil for all
	Live  int    // in KeyState.Runs: how many do; with Skip, how many of those that are left out the view has

	BitCounts *BitCounts // only descriptions of the pages are wanted: see Generation.BitCounts; nil for the pages

	// Before Low, and from High on, nothing lives as far as the node knows that coordinates the operation: a queue has its tombstones there.
	// Of these parts only what lives is read and compared. nil is the bound of the run itself.
	Low, High []byte
	// Compared says that replicas compare exactly this range. So deleted elements may be left out only where it is Bare.
	Compared bool
}

// Bare reports whether a sub lies where nothing is known to live.
func (r *Run) Bare(sub []byte) bool {
	return r.Low != nil && bytes.Compare(sub, r.Low) < 0 || r.High != nil && bytes.Compare(sub, r.High) >= 0
}

// HasDeleted reports whether a view has the deleted elements of one of its Runs too.
func (r *Run) HasDeleted() bool { return r.Compared && r.Low == nil && r.High == nil && !r.OfAll() }

// Holds reports whether a sub lies between the run's bounds.
func (r *Run) Holds(sub []byte) bool {
	return bytes.Compare(r.From, sub) <= 0 && bytes.Compare(sub, r.To) < 0
}

// InRun yields the subs and the values of what lives in a run, as far as the view has it, in the order of the subs, or backward from its end
// where Last is set.
func (k *KeyState) InRun(r *Run) iter.Seq2[[]byte, []byte] {
	return func(yield func(sub, value []byte) bool) {
		in := k.between(r.From, r.To)
		for i := range in {
			e := &in[i]
			if r.Last {
				e = &in[len(in)-1-i]
			}
			v, ok := e.Row.Value, e.Row.plainAlive(k.Clear)
			if e.Row.Key != nil {
				v, ok = e.Row.Shown(e.Sub[0], k.Clear, k.now)
			}
			if ok && !yield(e.Sub, v) {
				return
			}
		}
	}
}

// between returns the elements of the view from one sub on, before another. Mostly these are all.
func (k *KeyState) between(from, to []byte) []ElementState {
	lo, hi := 0, len(k.Elements)
	if hi > 0 && bytes.Compare(k.Elements[0].Sub, from) < 0 {
		lo, _ = k.FindElement(from)
	}
	if hi > 0 && bytes.Compare(k.Elements[hi-1].Sub, to) >= 0 {
		hi, _ = k.FindElement(to)
	}
	return k.Elements[lo:max(lo, hi)]
}

// Reaches reports whether the view has the first Most living elements of a run, or all of it.
func (k *KeyState) Reaches(r *Run) bool {
	if k.SeesAll() {
		return true
	}
	i := slices.IndexFunc(k.Runs, func(in Run) bool { return in.begins(r) })
	if i < 0 {
		return false
	}
	in := &k.Runs[i]
	if bytes.Compare(in.From, r.From) <= 0 && bytes.Compare(in.To, r.To) >= 0 {
		return true
	}
	within := *r
	if r.Last {
		within.From = in.From
	} else {
		within.To = in.To
	}
	n := 0
	for range k.InRun(&within) {
		if n++; n == r.Most {
			return true
		}
	}
	return false
}

// ignored reports whether the digest leaves an element out: a dead one where nothing is known to live. Which of those a view has depends on
// what its node remembers.
func (k *KeyState) ignored(e *ElementState) bool {
	bare := false
	for i := range k.Runs {
		if r := &k.Runs[i]; r.Holds(e.Sub) {
			if !r.Bare(e.Sub) {
				return false
			}
			bare = true
		}
	}
	return bare && !k.Shows(&e.Row)
}
