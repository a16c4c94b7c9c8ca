package rows

import (
	"bytes"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/stream"
)

// streamUpkeep wakes readers only for new entries and destroyed groups, and purges the rows of trimmed entries.
type streamUpkeep struct{}

func (streamUpkeep) news(k *object.KeyState) (quiet, leftovers bool) {
	n := stream.NewsOf(k)
	return n.Quiet, n.Trimmed
}

func (streamUpkeep) purge(key object.KeyRef) Purge { return stream.NewPurge(key) }

// streamIndex finds the entry of a rank, and the rank of an id, in a long stream. It has no rows.
//
// Only trims ask, and their places follow one another. So in place of a list's blocks, which take a walk over all elements, it remembers one
// place: the last that was asked for. Its ranks have the entries before that place as the first block, and the rest as the second. A search
// walks from whichever is nearest of that place and the two ends.
type streamIndex struct{}

func (streamIndex) serves(r *object.Run) bool {
	return r.OfAll() && len(r.From) > 0 && r.From[0] == object.SubStreamEntry
}

func (streamIndex) kinds() (elements, own byte) { return object.SubStreamEntry, 0 }

func (streamIndex) rebuild(Key) error { return nil }

func (streamIndex) update(key Key) { updatePlaces(key, object.SubStreamEntry) }

// load reads the entries from a rank on, or counts those before a sub. REQUIRES: a run with Tally begins with the first entry.
func (streamIndex) load(key Key, r *object.Run) error {
	p, err := openPlaces(key, object.SubStreamEntry)
	if p == nil {
		return err
	}
	if !r.Tally {
		return p.load(r, func(rank int) ([]byte, int, error) {
			at, err := seekEntry(p, rank)
			return at, 0, err
		})
	}
	n, err := countEntries(p, r.To)
	key.state.Runs = append(key.state.Runs, object.Run{From: r.From, To: r.To, Tally: true, Live: n})
	return err
}

// place is a sub, and how many entries live before it.
type place struct {
	sub  []byte
	rank int
}

// around returns the nearest known places before and behind a target. behind reports whether a place is behind it.
func around(p *places, behind func(place) bool) (lo, hi place) {
	lo, hi = place{[]byte{p.kind}, 0}, place{[]byte{p.kind + 1}, p.all}
	if blocks := p.known.blocks; len(blocks) == 2 {
		if last := (place{blocks[1].from, blocks[0].live}); behind(last) {
			hi = last
		} else {
			lo = last
		}
	}
	return lo, hi
}

// rememberPlace keeps a place, unless the walk to it has missed writes of the current step.
func rememberPlace(p *places, at place) {
	if !p.key.host.Pending() {
		p.known.blocks = []rankBlock{{from: []byte{p.kind}, live: at.rank}, {from: bytes.Clone(at.sub), live: p.all - at.rank}}
	}
}

// pass walks over up to most entries between two subs. It returns how many these were, and the sub where the rest of the range begins, or
// ends with back.
func pass(p *places, lo, hi []byte, back bool, most int) (n int, rest []byte, err error) {
	if rest = lo; back {
		rest = hi
	}
	if most == 0 {
		return 0, rest, nil
	}
	err = p.each(lo, hi, back, func(sub []byte, _ *object.ElementRow) bool {
		if n++; n < most {
			return true
		}
		if rest = successor(sub); back {
			rest = rest[:len(sub)]
		}
		return false
	})
	return n, rest, err
}

// seekEntry returns a sub that has so many entries before it.
func seekEntry(p *places, rank int) (at []byte, err error) {
	lo, hi := around(p, func(known place) bool { return known.rank > rank })
	if hi.rank-rank < rank-lo.rank {
		_, at, err = pass(p, lo.sub, hi.sub, true, hi.rank-rank)
	} else {
		_, at, err = pass(p, lo.sub, hi.sub, false, rank-lo.rank)
	}
	if err == nil {
		rememberPlace(p, place{at, rank})
	}
	return at, err
}

// countEntries returns how many entries live before a sub. It walks towards the sub from both sides in turn, until one side arrives.
func countEntries(p *places, sub []byte) (rank int, err error) {
	lo, hi := around(p, func(known place) bool { return bytes.Compare(known.sub, sub) > 0 })
	for step := p.key.opts.RankBlock; ; step *= 2 {
		var n int
		if n, lo.sub, err = pass(p, lo.sub, sub, false, step); err != nil {
			return 0, err
		}
		if lo.rank += n; n < step {
			rank = lo.rank
			break
		}
		if n, hi.sub, err = pass(p, sub, hi.sub, true, step); err != nil {
			return 0, err
		}
		if hi.rank -= n; n < step {
			rank = hi.rank
			break
		}
	}
	rememberPlace(p, place{sub, rank})
	return rank, nil
}
