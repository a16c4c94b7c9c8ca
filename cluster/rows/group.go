package rows

import "github.com/rondokv/rondo/engine/object"

// groupIndex counts the live rows in a range of a stream's state rows, such as the pending entries of a group or of a consumer. Like a
// list's index, it remembers how many rows live in each block, and has no rows of its own.
type groupIndex struct{}

func (groupIndex) serves(r *object.Run) bool {
	return r.Tally && len(r.From) > 0 && r.From[0] == object.SubStreamState
}

func (groupIndex) kinds() (elements, own byte) { return object.SubStreamState, 0 }

func (groupIndex) rebuild(Key) error { return nil }

func (groupIndex) update(key Key) { updatePlaces(key, object.SubStreamState) }

func (groupIndex) load(key Key, r *object.Run) error {
	p, err := openPlaces(key, object.SubStreamState)
	if p == nil {
		return err
	}
	n, err := countBetween(p, r.From, r.To)
	key.state.Runs = append(key.state.Runs, object.Run{From: r.From, To: r.To, Tally: true, Live: n})
	return err
}

// countBetween walks over a short range, and counts a long one by blocks.
func countBetween(p *places, from, to []byte) (n int, err error) {
	short := p.key.opts.RankBlock
	if n, _, err = pass(p, from, to, false, short); err != nil || n < short {
		return n, err
	}
	if p.key.host.Pending() { // a walk misses the writes of the current step, so its blocks must not be remembered
		n, _, err = pass(p, from, to, false, p.all+1)
		return n, err
	}
	if err := p.known.count(p.all, p.walk); err != nil {
		return 0, err
	}
	before, err := p.known.before(from, p.walk)
	if err != nil {
		return 0, err
	}
	n, err = p.known.before(to, p.walk)
	return n - before, err
}
