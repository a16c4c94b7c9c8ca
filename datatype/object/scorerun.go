package object

import (
	"bytes"
	"cmp"
	"slices"
)

// ByScore reports whether a run is one of members in the order of their ranks.
func (r *Run) ByScore() bool { return len(r.From) > 0 && r.From[0] == SubZSetScore }

// OfAll reports whether a run depends on members outside its bounds.
func (r *Run) OfAll() bool { return r.Tally || r.Skip > 0 || r.Match != nil || r.BitCounts != nil }

// ByRank returns the run of all members of a sorted set by rank.
func ByRank() Run { return Run{From: []byte{SubZSetScore}, To: []byte{SubZSetScore + 1}} }

// ScoreBound returns the least sub of the index from a score on, or behind it.
func ScoreBound(f float64, behind bool) []byte {
	b := AppendScore([]byte{SubZSetScore}, f)
	for i := len(b) - 1; behind && i > 0; i-- { // the next score: the greatest is less than all ones
		if b[i]++; b[i] != 0 {
			break
		}
	}
	return b
}

// Ranked returns the living members in a run by score, in its order, each with its score as its value, as far as the view has all of them. enough says that these are the first
// Most of the run, or all. The members point into the view.
func (k *KeyState) Ranked(r *Run) (members []*ElementState, enough bool) {
	from, to, whole, skip := r.From, r.To, true, r.Skip
	if !k.SeesAll() {
		i := slices.IndexFunc(k.Runs, func(in Run) bool { return in.ByScore() && !in.Tally && in.begins(r) })
		if i < 0 {
			return nil, false
		}
		in := &k.Runs[i]
		from, to = MaxKey(in.From, from), MinKey(in.To, to)
		switch {
		case r.Skip == 0:
			whole = bytes.Compare(in.From, r.From) <= 0 && bytes.Compare(in.To, r.To) >= 0
		case bytes.Equal(in.From, in.To): // too few members are stored; those that were added since cannot be placed among them
			return nil, k.Count(SubZSetMember) <= r.Skip
		default:
			if skip = in.Live - k.moved(in.before(r)); skip < 0 {
				return nil, false
			}
			// Where the view has the stored members up to the far end, members that were added beyond them count too.
			if whole = in.Most == 0; whole && r.Last {
				from = r.From
			} else if whole {
				to = r.To
			}
		}
	}
	sorted := k.byScore(from, to)
	if r.Last {
		slices.Reverse(sorted)
	}
	sorted = sorted[min(skip, len(sorted)):]
	enough = whole || r.Most > 0 && len(sorted) >= r.Most
	if r.Most > 0 {
		sorted = sorted[:min(r.Most, len(sorted))]
	}
	return sorted, enough
}

// byScore returns the living members of the view between two subs of the index, in the order of their ranks.
func (k *KeyState) byScore(from, to []byte) []*ElementState {
	members := make([]*ElementState, 0, len(k.Elements))
	every := len(from) == 1 && len(to) == 1 && from[0] < to[0]
	for i := range k.Elements {
		e := &k.Elements[i]
		if e.Sub[0] != SubZSetMember || !k.Shows(&e.Row) {
			continue
		}
		if e.Row.Key != nil {
			e = new(k.withScore(e))
		}
		if every || compareIndex(e, from) >= 0 && compareIndex(e, to) < 0 {
			members = append(members, e)
		}
	}
	slices.SortFunc(members, func(a, b *ElementState) int {
		if c := bytes.Compare(a.Row.Value, b.Row.Value); c != 0 {
			return c
		}
		return BySub(a, b)
	})
	return members
}

// before returns the part of r that comes before the range that the view has of it.
func (r *Run) before(all *Run) *Run {
	if r.Last {
		return &Run{From: r.To, To: all.To}
	}
	return &Run{From: all.From, To: r.From}
}

// moved returns how many members more a run has than it had as they are stored: other replicas may know better.
func (k *KeyState) moved(r *Run) (n int) {
	within := func(e *ElementState) bool { return compareIndex(e, r.From) >= 0 && compareIndex(e, r.To) < 0 }
	for i := range k.Elements {
		e := &k.Elements[i]
		if !e.dirty || e.Sub[0] != SubZSetMember {
			continue
		}
		if e.lived && within(&ElementState{Sub: e.Sub, Row: ElementRow{Value: e.score}}) {
			n--
		}
		if k.Shows(&e.Row) {
			if now := k.withScore(e); within(&now) {
				n++
			}
		}
	}
	return n
}

// SeesAll reports whether the view has all elements that there are.
func (k *KeyState) SeesAll() bool { return k.AllElements || !k.Row.HasElements && len(k.Elements) == 0 }

// begins reports whether a range that the view has is what another run asks for, or has its beginning; its end where Last is set.
func (r *Run) begins(other *Run) bool {
	switch {
	case r.Skip != other.Skip || other.Skip > 0 && r.Last != other.Last:
		return false
	case other.Skip > 0:
		return true
	case other.Last:
		return bytes.Compare(r.From, other.To) < 0 && bytes.Compare(r.To, other.To) >= 0
	}
	return r.Holds(other.From)
}

// compareIndex compares the sub of a member's index row with another.
func compareIndex(e *ElementState, sub []byte) int {
	switch {
	case len(sub) == 1: // the beginning or the end of the index
		return 1 - 2*int(min(sub[0]-SubZSetScore, 1))
	case len(e.Row.Value) != ScoreLen || len(sub) < 1+ScoreLen || sub[0] != SubZSetScore:
		return bytes.Compare(IndexSub(e.Row.Value, e.Sub), sub)
	}
	return cmp.Or(bytes.Compare(e.Row.Value, sub[1:1+ScoreLen]), bytes.Compare(e.Sub[1:], sub[1+ScoreLen:]))
}

// Tally returns how many members live in a run by score; false where the view does not tell.
func (k *KeyState) Tally(r *Run) (n int, ok bool) {
	if !k.SeesAll() {
		i := slices.IndexFunc(k.Runs, func(in Run) bool { return in.Tally && bytes.Equal(in.From, r.From) && bytes.Equal(in.To, r.To) })
		if i < 0 {
			return 0, false
		}
		return k.Runs[i].Live + k.moved(r), true
	}
	return len(k.byScore(r.From, r.To)), true
}
