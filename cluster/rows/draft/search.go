package draft

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"iter"
	"slices"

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

// search shows the first live matches of a run. The known range at the run's end decides them, or else a loaded search.
func (c *cursor) search() *object.Run {
	r := c.run
	result, ok := c.searchKnown()
	if !ok {
		loaded := c.searches[nameOfSearch(r)]
		if !reaches(loaded, r.Match) {
			return new(*r)
		}
		result = c.searchLoaded(loaded)
	}
	run := r.BeginSearch()
	run.Match = result
	c.runs = append(c.runs, run)
	return nil
}

// searchKnown reports whether the known range at the run's end decides the search.
func (c *cursor) searchKnown() (*object.Match, bool) {
	r, start := c.run, c.run.From
	if r.Last {
		start = r.To
	}
	known, ok := c.knownAt(start, r.Last)
	if !ok {
		return nil, false
	}
	in := object.Span{Lo: object.MaxKey(r.From, known.Lo), Hi: object.MinKey(r.To, known.Hi)}
	m := &object.Match{Value: r.Match.Value, Most: r.Match.Most, Searched: in, Passed: c.order.between(in.Lo, in.Hi).live()}
	for sub, before := range c.showMatches(in) {
		m.Found = append(m.Found, object.Place{Sub: sub, Rank: before.live()})
		if r.Most > 0 && before.live() >= r.Most {
			break
		}
	}
	enough := m.Most > 0 && len(m.Found) == m.Most || r.Most > 0 && m.Passed >= r.Most
	return m, enough || bytes.Equal(in.Lo, r.From) && bytes.Equal(in.Hi, r.To)
}

// searchLoaded moves the ranks of a loaded search by the pending writes. A match that a pending write has made is shown without a rank.
func (c *cursor) searchLoaded(loaded *object.Match) *object.Match {
	in := loaded.Searched
	m := &object.Match{Value: loaded.Value, Most: loaded.Most, Searched: in, Passed: loaded.Passed + c.order.between(in.Lo, in.Hi).gained()}
	inOrder := func(p object.Place, sub []byte) int {
		if c.run.Last {
			return bytes.Compare(sub, p.Sub)
		}
		return bytes.Compare(p.Sub, sub)
	}
	for sub, before := range c.showMatches(in) {
		if i, ok := slices.BinarySearchFunc(loaded.Found, sub, inOrder); ok {
			m.Found = append(m.Found, object.Place{Sub: sub, Rank: loaded.Found[i].Rank + before.gained()})
		}
	}
	return m
}

// showMatches shows the live matches in a range, as many as the run wants. It yields the sub of each, and the counts of the entries that the
// search has passed before it.
func (c *cursor) showMatches(in object.Span) iter.Seq2[[]byte, *counts] {
	return func(yield func([]byte, *counts) bool) {
		wanted, back := c.run.Match, c.run.Last
		var before counts
		shown := 0
		for match := range c.valueOrder().walk(valueKey(wanted.Value, in.Lo), valueKey(wanted.Value, in.Hi), back, live) {
			e := &c.elements[match.at]
			if !bytes.Equal(e.Row.Value, wanted.Value) {
				continue
			}
			if back {
				behind := append(slices.Clip(e.Sub), 0)
				c.order.count(&before, behind, in.Hi)
				in.Hi = behind
			} else {
				c.order.count(&before, in.Lo, e.Sub)
				in.Lo = e.Sub
			}
			c.show(match.at)
			shown++
			if !yield(e.Sub, &before) || shown == wanted.Most {
				return
			}
		}
	}
}

// valueOrder returns the order by value, which the first search builds.
func (d *Key) valueOrder() *order {
	if !d.searched {
		d.searched = true
		list := spanOf(object.SubListElement)
		for e := range d.byName.walk(list.Lo, list.Hi, false, live) {
			d.markValue(e.at, true)
		}
	}
	return &d.byValue
}

// markValue adds a live element to the order by value, or removes it. It does nothing unless the element belongs to a list that was searched.
func (d *Key) markValue(at int32, on bool) {
	if e := &d.elements[at]; d.searched && e.Sub[0] == object.SubListElement {
		d.byValue.mark(valueKey(e.Row.Value, e.Sub), at, live, on)
	}
}

// valueKey returns a place in the order by value: the hash of the value, and then the sub.
func valueKey(value, sub []byte) []byte {
	key := binary.BigEndian.AppendUint32(make([]byte, 0, crc32.Size+len(sub)), crc32.ChecksumIEEE(value))
	return append(key, sub...)
}
