package object

import (
	"bytes"
	"slices"
)

// Match makes a Run a search: of the elements that the run passes from one end of its kind, only those with a value are loaded. Run.Most
// limits how many it passes. A search depends on all elements, so replicas compare all. A message leaves the Match out, and so asks for more.
//
// In KeyState.Runs, the run's own bounds enclose the last match and its two neighbours.
type Match struct {
	Value []byte
	Most  int // the search ends at so many matches; 0: never

	// In KeyState.Runs:
	Found    []Place // the stored matches, in the order of the search
	Searched Span
	Passed   int // how many stored elements live in Searched
}

// Place is an element, and how many living elements a search has passed before it.
type Place struct {
	Sub  []byte
	Rank int
}

// BeginSearch returns the result of a search that has passed no element yet.
func (r *Run) BeginSearch() Run {
	all := Span{Lo: []byte{r.From[0]}, Hi: []byte{r.From[0] + 1}}
	return Run{From: all.Lo, To: all.Lo, Most: r.Most, Last: r.Last, Match: &Match{Value: r.Match.Value, Most: r.Match.Most, Searched: all}}
}

// Pass adds the next living element to a result of BeginSearch. It reports whether the element matches, and whether the search goes on.
func (r *Run) Pass(sub, value []byte) (matches, more bool) {
	m := r.Match
	if matches = bytes.Equal(value, m.Value); matches {
		m.Found = append(m.Found, Place{bytes.Clone(sub), m.Passed})
	}
	m.Passed++
	switch {
	case m.Passed != r.Most && (!matches || len(m.Found) != m.Most):
		return matches, true
	case r.Last:
		m.Searched.Lo = bytes.Clone(sub)
	default:
		m.Searched.Hi = append(bytes.Clone(sub), 0)
	}
	return matches, false
}

// Search returns the matches of a search. Their ranks are right only if ranked is set. If the view has too little, more is the run to read.
// A run without a Match says that no search will do, because changed elements have no known ranks.
func (k *KeyState) Search(r *Run, ranked bool) (found []Place, more *Run) {
	if found, ok := k.searchView(r); ok {
		return found, nil
	}
	i := slices.IndexFunc(k.Runs, func(in Run) bool {
		return in.Match != nil && in.Last == r.Last && in.Most == r.Most && bytes.Equal(in.Match.Value, r.Match.Value)
	})
	if i < 0 {
		return nil, r
	}
	loaded, again := k.Runs[i].Match, *r
	again.Match = nil
	found, passed, ok := k.shiftedMatches(r, loaded, ranked)
	switch {
	case !ok:
		return nil, &again
	case len(found) > 0 && len(found) == r.Match.Most, r.Most > 0 && passed >= r.Most, r.within(loaded.Searched):
		return found, nil
	case r.Most == 0:
		again.Match = &Match{Value: r.Match.Value, Most: 2 * loaded.Most} // some matches were removed
	}
	return nil, &again
}

func (r *Run) within(s Span) bool {
	return bytes.Compare(s.Lo, r.From) <= 0 && bytes.Compare(s.Hi, r.To) >= 0
}

// searchView is Search among the elements that the view has without a gap, from the search's end on.
func (k *KeyState) searchView(r *Run) (found []Place, ok bool) {
	have := Run{From: r.From, To: r.To, Last: r.Last}
	if !k.SeesAll() {
		i := slices.IndexFunc(k.Runs, func(in Run) bool { return in.begins(&have) })
		if i < 0 {
			return nil, false
		}
		have.From, have.To = MaxKey(r.From, k.Runs[i].From), MinKey(r.To, k.Runs[i].To)
	}
	result := r.BeginSearch()
	for sub, value := range k.InRun(&have) {
		if _, more := result.Pass(sub, value); !more {
			return result.Match.Found, true
		}
	}
	return result.Match.Found, r.within(Span{Lo: have.From, Hi: have.To})
}

// shiftedMatches applies the changes in the view to a loaded search. It returns false if a rank is wanted that the view cannot tell.
func (k *KeyState) shiftedMatches(r *Run, loaded *Match, ranked bool) (found []Place, passed int, ok bool) {
	in, stored, shift := k.between(loaded.Searched.Lo, loaded.Searched.Hi), loaded.Found, 0
	for i := range in {
		e := &in[i]
		if r.Last {
			e = &in[len(in)-1-i]
		}
		place, shows := Place{Sub: e.Sub}, k.Shows(&e.Row)
		known := len(stored) > 0 && bytes.Equal(stored[0].Sub, e.Sub)
		if known {
			place.Rank, stored = stored[0].Rank+shift, stored[1:]
		}
		if e.dirty && shows && !e.lived {
			shift++
		} else if e.dirty && !shows && e.lived {
			shift--
		}
		switch {
		case !shows || !bytes.Equal(e.Row.Value, loaded.Value):
			continue
		case ranked && !known:
			return nil, 0, false
		case r.Most > 0 && place.Rank >= r.Most:
			return found, r.Most, true
		}
		if found = append(found, place); len(found) == r.Match.Most {
			break
		}
	}
	return found, loaded.Passed + shift, true
}
