package rows

import (
	"bytes"
	"slices"
	"sort"

	"github.com/rondokv/rondo/datatype/object"
)

// ranks is what a node remembers of one index by score, so that it needs not walk over it: where the first living member is, and, once a
// rank in the middle was asked for, how many live in each block of the index. A list (list.go), a stream (stream_count.go)
// and a hash with expiring fields (hash.go) have the same kind of record. It is memory only and can be dropped at any time.
//
// Invariant: it speaks of the index whose members have this digest and that is seen under this clear. So what it does not hear of, such as a
// batch that the store refused, makes it void and never wrong.
type ranks struct {
	key    string // the engine key of the key row
	kind   byte   // the type byte of the rows: of an index or of a list's elements
	digest uint64
	clear  object.Stamp
	purged object.HLC // digest leaves out the tombstones up to here

	low, high []byte // nothing lives before low, nor from high on
	blocks    []rankBlock
	least     int // a block has so many members or more
	size      int // how many members a block should have

	expiries *object.Timetable // of a hash, which has no blocks
	counts   prefixCounts      // of a stream's state rows, which have no blocks
}

// DefaultRankBlock is the usual Options.RankBlock.
const DefaultRankBlock = 256

// rankBlock is the living members from a sub on, up to the next block.
type rankBlock struct {
	from []byte
	live int
}

const (
	// maxRanks is of how many indexes of one kind a partition remembers something: some 200 KB each at most, with names of usual length.
	maxRanks = 4
	// Blocks are so large that there are about blocksWanted of them. Above twice as many they are made anew.
	blocksWanted = 2048
	// Up to maxCountedRanks smaller indexes may share the memory of maxRanks large ones.
	maxCountedRanks, keptBlocks = 32, maxRanks * blocksWanted
	// lapsesPerBlock is how many milliseconds of a timetable take the memory of a block.
	lapsesPerBlock = 4
)

// ranksOf returns what is known of the index of a key as it is stored, and notes that it was of use; nil when nothing is, or it does not hold
// any more.
func (key Key) ranksOf(row []byte, kind byte) *ranks {
	k := key.state
	i := slices.IndexFunc(key.cache().ranks, func(r *ranks) bool { return r.kind == kind && r.key == string(row) })
	if i < 0 {
		return nil
	}
	r := key.cache().ranks[i]
	r.followPurge(k)
	key.cache().ranks = slices.Delete(key.cache().ranks, i, i+1)
	digest, change := k.RankedDigest(indexedKind(kind))
	if r.digest^change != digest || r.clear != k.Clear {
		return nil
	}
	key.cache().ranks = append(key.cache().ranks, r)
	return r
}

// followPurge takes the tombstones out of the digest that a repair has purged since. No live member has changed by that.
func (r *ranks) followPurge(k *object.KeyState) {
	if r.purged == k.Forgotten {
		return
	}
	before := *k
	before.Forgotten = r.purged
	was, _ := before.RankedDigest(indexedKind(r.kind))
	now, _ := k.RankedDigest(indexedKind(r.kind))
	r.digest, r.purged = r.digest^was^now, k.Forgotten
}

// newRanks begins to remember something of an index.
func (key Key) newRanks(row []byte, kind byte) *ranks {
	k := key.state
	key.cache().makeRoomForRanks(kind)
	digest, _ := k.RankedDigest(indexedKind(kind)) // nothing has changed yet
	r := &ranks{
		key: string(row), kind: kind, clear: k.Clear, purged: k.Forgotten, least: key.opts.RankBlock,
		low: []byte{kind}, high: []byte{kind + 1}, digest: digest,
	}
	key.cache().ranks = append(key.cache().ranks, r)
	return r
}

// makeRoomForRanks evicts the least recently used ranks of a kind if that kind is at its limit. Blocks and timetables would cost a walk over their key, so
// they stay beyond the limit, while all blocks of the kind are within keptBlocks.
func (c *caches) makeRoomForRanks(kind byte) {
	room, blocks := maxRanksOf(kind), 0
	for i, r := range slices.Backward(c.ranks) {
		if r.kind != kind {
			continue
		}
		room, blocks = room-1, blocks+max(len(r.blocks)+r.expiries.Len()/lapsesPerBlock, keptBlocks/maxCountedRanks)
		if walked := len(r.blocks) > 1 || r.expiries != nil; room <= 0 && (!walked || blocks > keptBlocks) {
			c.ranks = slices.Delete(c.ranks, i, i+1)
		}
	}
}

// place returns the block in which a sub is or belongs.
func (r *ranks) place(sub []byte) int {
	i := sort.Search(len(r.blocks), func(i int) bool { return bytes.Compare(r.blocks[i].from, sub) > 0 })
	return max(i-1, 0)
}

// add notes that a member lives at a sub where none did.
func (r *ranks) add(sub []byte) {
	if bytes.Compare(sub, r.low) < 0 {
		r.low = bytes.Clone(sub)
	}
	if bytes.Compare(sub, r.high) >= 0 {
		r.high = append(bytes.Clone(sub), 0)
	}
	if len(r.blocks) > 0 {
		r.blocks[r.place(sub)].live++
	}
}

// remove notes that the member at a sub lives there no more.
func (r *ranks) remove(sub []byte) {
	if len(r.blocks) == 0 {
		return
	}
	i := r.place(sub)
	if r.blocks[i].live--; r.blocks[i].live == 0 && len(r.blocks) > 1 {
		r.blocks = slices.Delete(r.blocks, i, i+1)
		r.blocks[0].from = []byte{r.kind}
	}
}

// walkIndex calls fn with the subs of the living members from lo on, before hi, until it returns false.
type walkIndex func(lo, hi []byte, fn func(sub []byte) bool) error

// count makes the blocks by a walk over the index, unless they are there and fit. all is how many members live.
func (r *ranks) count(all int, walk walkIndex) error {
	if len(r.blocks) > 0 && len(r.blocks) <= 2*blocksWanted {
		return nil
	}
	r.size = max(r.least, all/blocksWanted)
	blocks, err := r.cut(r.low, r.high, walk)
	if err == nil {
		r.blocks = blocks
		r.blocks[0].from = []byte{r.kind}
	}
	return err
}

// cut returns the blocks of a part of the index, one at least.
func (r *ranks) cut(lo, hi []byte, walk walkIndex) ([]rankBlock, error) {
	blocks := []rankBlock{{from: lo}}
	err := walk(lo, hi, func(sub []byte) bool {
		last := &blocks[len(blocks)-1]
		if last.live == r.size {
			blocks = append(blocks, rankBlock{from: bytes.Clone(sub)})
			last = &blocks[len(blocks)-1]
		}
		last.live++
		return true
	})
	return blocks, err
}

// trim cuts block i if it has grown too long to be walked over.
func (r *ranks) trim(i int, walk walkIndex) error {
	if r.blocks[i].live <= 2*r.size {
		return nil
	}
	blocks, err := r.cut(r.blocks[i].from, r.end(i), walk)
	if err == nil {
		r.blocks = slices.Replace(r.blocks, i, i+1, blocks...)
	}
	return err
}

// end returns where block i ends.
func (r *ranks) end(i int) []byte {
	if i+1 < len(r.blocks) {
		return r.blocks[i+1].from
	}
	return r.high
}

// before returns how many members live before a sub.
func (r *ranks) before(sub []byte, walk walkIndex) (n int, err error) {
	if err := r.trim(r.place(sub), walk); err != nil {
		return 0, err
	}
	i := r.place(sub)
	for _, b := range r.blocks[:i] {
		n += b.live
	}
	err = walk(r.blocks[i].from, sub, func([]byte) bool {
		n++
		return true
	})
	return n, err
}

// seek returns a sub from which the member of a rank is skip living ones away.
func (r *ranks) seek(rank int, walk walkIndex) (from []byte, skip int, err error) {
	for i := 0; i < len(r.blocks); i++ {
		if rank < r.blocks[i].live {
			if err := r.trim(i, walk); err != nil {
				return nil, 0, err
			}
		}
		if rank < r.blocks[i].live {
			return r.blocks[i].from, rank, nil
		}
		rank -= r.blocks[i].live
	}
	return r.high, 0, nil
}
