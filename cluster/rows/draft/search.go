package draft

import (
	"bytes"

	"github.com/rondokv/rondo/datatype/object"
)

// searchName is equal for searches that differ only in how many matches they want.
type searchName struct {
	value string
	last  bool
	most  int
}

func nameOfSearch(r *object.Run) searchName { return searchName{string(r.Match.Value), r.Last, r.Most} }

// reaches reports whether one search goes at least as far as another of the same name.
func reaches(have, wanted *object.Match) bool {
	return have != nil && (have.Most == 0 || wanted.Most != 0 && have.Most >= wanted.Most)
}

// addSearch keeps the longest result of each search.
func (d *Key) addSearch(r *object.Run) {
	if d.searches == nil {
		d.searches = make(map[searchName]*object.Match)
	}
	if name := nameOfSearch(r); !reaches(d.searches[name], r.Match) {
		d.searches[name] = r.Match
	}
}

// search shows the live matches in the range that a loaded search has passed. It moves their ranks by the pending writes.
func (c *cursor) search() *object.Run {
	r := c.run
	if c.searchKnown() {
		return nil
	}
	loaded := c.searches[nameOfSearch(r)]
	if !reaches(loaded, r.Match) {
		return new(*r)
	}
	result := r.BeginSearch()
	m, places, shift := result.Match, loaded.Found, 0
	for e := range c.order.walk(loaded.Searched.Lo, loaded.Searched.Hi, r.Last, live|stored) {
		matches := e.state&live != 0 && bytes.Equal(c.elements[e.at].Row.Value, m.Value)
		if matches {
			c.show(e.at)
		}
		if len(places) > 0 && bytes.Equal(places[0].Sub, e.key) {
			if matches {
				m.Found = append(m.Found, object.Place{Sub: e.key, Rank: places[0].Rank + shift})
			}
			places = places[1:]
		}
		switch e.state {
		case live:
			shift++
		case stored:
			shift--
		}
	}
	m.Most, m.Searched, m.Passed = loaded.Most, loaded.Searched, loaded.Passed+shift
	c.runs = append(c.runs, result)
	return nil
}

// searchKnown is search within the known range at the run's end. It reports whether that range decides the result.
func (c *cursor) searchKnown() bool {
	r, start := c.run, c.run.From
	if r.Last {
		start = r.To
	}
	known, ok := c.knownAt(start, r.Last)
	if !ok {
		return false
	}
	from, to := object.MaxKey(r.From, known.Lo), object.MinKey(r.To, known.Hi)
	result, more := r.BeginSearch(), true
	for e := range c.order.walk(from, to, r.Last, live) {
		if _, more = result.Pass(e.key, c.elements[e.at].Row.Value); !more {
			break
		}
	}
	if more && (!bytes.Equal(from, r.From) || !bytes.Equal(to, r.To)) {
		return false
	}
	for _, place := range result.Match.Found {
		c.showNamed(place.Sub)
	}
	c.runs = append(c.runs, result)
	return true
}
