package rows

import (
	"bytes"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/datatype/stream"
)

// streamUpkeep wakes readers only for new or released entries and destroyed groups, and purges the rows of trimmed entries.
type streamUpkeep struct{}

func (streamUpkeep) news(k *object.KeyState) (quiet, leftovers bool) {
	n := stream.NewsOf(k)
	return n.Quiet, n.Trimmed
}

func (streamUpkeep) hasLeftovers(key storedKey) (found bool, err error) {
	state := stream.StateOf(func(yield func(sub, value []byte) bool) {
		err = key.each([]byte{object.SubStreamState, stream.SubWriterRows}, []byte{object.SubStreamState, stream.SubWriterRows + 1}, yield)
	})
	if err != nil {
		return false, err
	}
	err = key.each([]byte{object.SubStreamEntry}, successor(stream.EntrySub(state.Floor)), func(_, _ []byte) bool {
		found = true
		return false
	})
	return found, err
}

func (streamUpkeep) purge(key object.KeyRef) Purge { return stream.NewPurge(key) }

func (streamUpkeep) afterMissing(k *object.KeyState) object.HLC { return stream.AfterMissing(k) }

// anchor is the writer row of an entry. Without that row, no group would look for a late entry.
func (streamUpkeep) anchor(sub, value []byte) []byte {
	if sub[0] != object.SubStreamEntry {
		return nil
	}
	return stream.WriterSubOf(value)
}

// streamIndex finds the entry of a rank, and the rank of an id, in a long stream. It has no rows.
//
// A search walks from the nearest of the stream's checkpoints, and leaves new checkpoints on its way.
type streamIndex struct{}

func (streamIndex) serves(r *object.Run) bool {
	return r.OfAll() && len(r.From) > 0 && r.From[0] == object.SubStreamEntry
}

func (streamIndex) kinds() (elements, own byte) { return object.SubStreamEntry, 0 }

func (streamIndex) rebuild(Key) error { return nil }

func (streamIndex) update(key Key) { updateCheckpoints(key) }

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

// advance moves a place over up to most entries towards a sub, and makes it a checkpoint. It returns how many entries these were.
func advance(p *places, c checkpoints, at *place, towards []byte, most int) (n int, err error) {
	if bytes.Compare(towards, at.sub) < 0 {
		n, at.sub, err = pass(p, towards, at.sub, true, most)
		at.rank -= n
	} else {
		n, at.sub, err = pass(p, at.sub, towards, false, most)
		at.rank += n
	}
	if n < most {
		at.sub = towards
	}
	if err == nil && !p.key.host.Pending() { // else the walk has missed writes of the current step
		c.set(*at)
	}
	return n, err
}

// seekEntry returns a sub that has so many entries before it.
func seekEntry(p *places, rank int) ([]byte, error) {
	c := checkpointsOf(p.known, p.key.opts, p.all)
	at, far := c.around(func(known place) bool { return known.rank > rank })
	if far.rank-rank < rank-at.rank {
		at, far = far, at
	}
	for at.rank != rank {
		step := min(max(rank-at.rank, at.rank-rank), c.full)
		if n, err := advance(p, c, &at, far.sub, step); n < step || err != nil {
			return at.sub, err
		}
	}
	return at.sub, nil
}

// countEntries returns how many entries live before a sub. It walks towards the sub from both sides in turn, until one side arrives.
func countEntries(p *places, sub []byte) (rank int, err error) {
	c := checkpointsOf(p.known, p.key.opts, p.all)
	at, other := c.around(func(known place) bool { return bytes.Compare(known.sub, sub) > 0 })
	for step := p.key.opts.RankBlock; ; step = min(2*step, c.full) {
		if n, err := advance(p, c, &at, sub, step); n < step || err != nil {
			return at.rank, err
		}
		at, other = other, at
	}
}
