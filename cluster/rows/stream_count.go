package rows

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// groupIndex counts the live rows in a range of a stream's state rows, such as the pending entries of a group or of a consumer. It walks a
// range once, and then keeps its count in step with each write. It has no rows of its own.
type groupIndex struct{}

func (groupIndex) serves(r *object.Run) bool {
	return r.Tally && len(r.From) > 0 && r.From[0] == object.SubStreamState
}

func (groupIndex) kinds() (elements, own byte) { return object.SubStreamState, 0 }

func (groupIndex) rebuild(Key) error { return nil }

func (groupIndex) update(key Key) {
	known := key.knownRanks(object.SubStreamState)
	if known == nil {
		return
	}
	known.follow(key.state, func(sub []byte) { known.counts.add(sub, 1) }, func(sub []byte) { known.counts.add(sub, -1) })
}

func (groupIndex) load(key Key, r *object.Run) error {
	p, err := openPlaces(key, object.SubStreamState)
	if p == nil {
		return err
	}
	n, err := countRun(p, r)
	key.state.Runs = append(key.state.Runs, object.Run{From: r.From, To: r.To, Tally: true, Live: n})
	return err
}

// countRun returns how many rows live in a run. It keeps the count if the run has all subs of one prefix.
func countRun(p *places, r *object.Run) (int, error) {
	whole := isPrefixEnd(r.From, r.To)
	kept := p.known.counts.live[string(r.From)]
	if whole && kept != nil {
		return *kept, nil
	}
	n, _, err := pass(p, r.From, r.To, false, p.all+1)
	if whole && err == nil && !p.key.host.Pending() { // else the walk has missed writes of the current step
		p.known.counts.keep(r.From, n)
	}
	return n, err
}

// isPrefixEnd reports whether end is the least sub behind all subs that begin with prefix.
func isPrefixEnd(prefix, end []byte) bool {
	last := len(prefix) - 1
	for last >= 0 && prefix[last] == 0xff {
		last--
	}
	return last >= 0 && len(end) == last+1 && end[last] == prefix[last]+1 && bytes.Equal(end[:last], prefix[:last])
}

// prefixCounts is how many rows live under each of some prefixes of subs. The zero value has no counts.
type prefixCounts struct {
	live    map[string]*int
	lengths []int // of the prefixes, each length once
	bytes   int
}

const (
	// maxCountBytes limits the counts of one key. It suffices for about 2,500 consumers.
	maxCountBytes = 256 << 10
	// countBytes is the memory of a count without its prefix.
	countBytes = 64
)

// keep adds the count of a new prefix. At the limit it first drops all counts, because some may belong to deleted consumers.
func (c *prefixCounts) keep(prefix []byte, n int) {
	size := countBytes + len(prefix)
	if c.live == nil || c.bytes+size > maxCountBytes {
		*c = prefixCounts{live: make(map[string]*int)}
	}
	c.live[string(prefix)] = &n
	c.bytes += size
	if !slices.Contains(c.lengths, len(prefix)) {
		c.lengths = append(c.lengths, len(prefix))
	}
}

// add changes the count of each prefix of a sub.
func (c *prefixCounts) add(sub []byte, change int) {
	for _, length := range c.lengths {
		if length > len(sub) {
			continue
		}
		if n := c.live[string(sub[:length])]; n != nil {
			*n += change
		}
	}
}
