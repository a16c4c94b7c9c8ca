package rows

import (
	"bytes"
	"hash/crc32"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// checkpoints are places in a stream whose ranks are known: the bounds of the blocks of its ranks. A list's blocks take a walk over all
// elements. These take none: a new entry begins a block when the last block is full, and a search cuts the blocks that it walks through.
// So a block can have any size. The entries that were stored before the first checkpoint are one block.
//
// Invariant: nothing lives from high on. While the stream's end is not known, high is behind all entries that could ever be added.
type checkpoints struct {
	*ranks
	full int // how many entries make a block full
}

// maxStreamRanks is for how many streams a partition has checkpoints. It is above maxRanks, since every long stream that is written has some.
const maxStreamRanks = 16

// place is a sub, and how many entries live before it.
type place struct {
	sub  []byte
	rank int
}

// fullBlock returns how many entries make a block full in a stream of so many.
func fullBlock(opts *Options, all int) int { return max(4*opts.RankBlock, all/blocksWanted) }

// checkpointsOf returns the checkpoints in r. all is how many entries live; it must be the stored number if r has no blocks yet.
func checkpointsOf(r *ranks, opts *Options, all int) checkpoints {
	if len(r.blocks) == 0 {
		r.blocks = []rankBlock{{from: []byte{r.kind}, live: all}}
	}
	return checkpoints{r, fullBlock(opts, all)}
}

// around returns the nearest checkpoints before and behind a target. behind reports whether a place is behind it.
func (c checkpoints) around(behind func(place) bool) (lo, hi place) {
	lo = place{c.blocks[0].from, 0}
	for i, b := range c.blocks[1:] {
		if hi = (place{b.from, lo.rank + c.blocks[i].live}); behind(hi) {
			return lo, hi
		}
		lo = hi
	}
	return lo, place{[]byte{c.kind + 1}, lo.rank + c.blocks[len(c.blocks)-1].live}
}

// set makes a place a checkpoint. It replaces the checkpoint before it if that is near, since trims ask for one place after the other.
func (c checkpoints) set(at place) {
	i, before := c.place(at.sub), at.rank
	for _, b := range c.blocks[:i] {
		before -= b.live
	}
	if at.sub[0] != c.kind || bytes.Equal(c.blocks[i].from, at.sub) {
		return
	}
	rest := rankBlock{from: bytes.Clone(at.sub), live: c.blocks[i].live - before}
	if i > 0 && c.blocks[i-1].live+before <= c.full {
		c.blocks[i-1].live += before
		c.blocks[i] = rest
		return
	}
	c.blocks[i].live = before
	c.insert(i+1, rest)
}

// add notes a new entry.
func (c checkpoints) add(sub []byte) {
	if last := c.blocks[len(c.blocks)-1]; last.live >= c.full && bytes.Compare(sub, c.high) >= 0 {
		c.insert(len(c.blocks), rankBlock{from: bytes.Clone(sub)})
	}
	c.ranks.add(sub)
}

// insert adds a block. Above twice the wanted number it joins neighbours, which leaves about half of them.
func (c checkpoints) insert(i int, b rankBlock) {
	if c.blocks = slices.Insert(c.blocks, i, b); len(c.blocks) <= 2*blocksWanted {
		return
	}
	kept := c.blocks[:1]
	for _, next := range c.blocks[1:] {
		if last := &kept[len(kept)-1]; last.live+next.live <= 2*c.full {
			last.live += next.live
		} else {
			kept = append(kept, next)
		}
	}
	clear(c.blocks[len(kept):])
	c.blocks = kept
}

// updateCheckpoints keeps the checkpoints of a stream in step with its changed entries.
func updateCheckpoints(key Key) {
	k := key.state
	grown, sampled, changed := 0, false, false
	for i := range k.Elements {
		e := &k.Elements[i]
		if !e.Dirty() || e.Sub[0] != object.SubStreamEntry {
			continue
		}
		switch changed = true; {
		case k.Shows(&e.Row) == e.Lived():
		case e.Lived():
			grown--
		default:
			grown++
			sampled = sampled || crc32.ChecksumIEEE(e.Sub)%uint32(key.opts.RankBlock) == 0
		}
	}
	if !changed || k.Uncounted() {
		return
	}
	all, known := k.Count(object.SubStreamEntry), key.knownRanks(object.SubStreamEntry)
	// Only a sample of the writes looks for the end, so a partition with more long streams than it remembers pays little.
	if sampled && all >= fullBlock(key.opts, all) && (known == nil || known.high[0] != known.kind) {
		known = findEnd(key, known)
	}
	if known != nil {
		known.follow(k, checkpointsOf(known, key.opts, all-grown).add, known.remove)
	}
}

// findEnd sets the high bound of a stream's ranks from the stored rows. It begins the ranks if known is nil. It changes nothing if the store
// cannot say where the entries end.
func findEnd(key Key, known *ranks) *ranks {
	const kind = object.SubStreamEntry
	if key.host.Pending() || key.state.Row.Packed != nil {
		return known
	}
	row, high := key.rowKey(nil), []byte{kind}
	err := key.host.ScanBack(key.rowKey(high), key.rowKey([]byte{kind + 1}), func(at, _ []byte) bool {
		high = successor(at[len(row):])
		return false
	})
	if err != nil { // a read of these rows reports it
		return known
	}
	if known == nil {
		known = key.newRanks(row, kind)
	}
	known.high = high
	return known
}
