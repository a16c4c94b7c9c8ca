package writebuffer

import (
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/prefetch"
	"github.com/rondokv/rondo/engine/rowbuffer"
)

// part is the buffered rows of a range of slots, under a mutex of its own. It has whole data stripes, and a piece of each stripe of
// side rows. So a partition's write needs one part. With four parts:
//
//	slots                0 ....................................... 16383
//	data stripes         |  0  |  1  |  2  |  3  |  4  |  5  |  6  |  7  |
//	each side stripe     |           :           :           :           |
//	parts                |     0     |     1     |     2     |     3     |
//
// A stripe goes into tables in all parts at once, so no log or table depends on the number of parts.
type part struct {
	mu      sync.Mutex
	stripes [layout.Stripes]stripe
	spare   [2][]*rowbuffer.Rows // empty, for data stripes and for side stripes, whose indexes stay smaller
	_       [prefetch.Line]byte
}

// findLocked returns the last write of a row. The row is valid while the mutex is held.
func (p *part) findLocked(hash uint64, key []byte) ([]byte, rowbuffer.Found) {
	gens := p.stripes[layout.ChainOf(key)/layout.StripeSlots].gens
	for i := len(gens) - 1; i >= 0; i-- {
		if row, found := gens[i].rows.Find(upper(hash), key); found != rowbuffer.Unknown {
			return row, found
		}
	}
	return nil, rowbuffer.Unknown
}

// beginLocked begins a generation.
func (p *part) beginLocked(stripe int, pool *rowbuffer.Pool, log uint64, now logfs.Age) {
	t, spare := &p.stripes[stripe], &p.spare[stripe/layout.DataStripes]
	if last := len(*spare) - 1; last >= 0 {
		t.open, *spare = (*spare)[last], (*spare)[:last]
	} else {
		t.open = rowbuffer.New(pool)
	}
	t.gens = append(t.gens, generation{t.open, log, now})
}

// forgetLocked drops the sealed generations of a stripe.
func (p *part) forgetLocked(stripe int) {
	t, spare := &p.stripes[stripe], &p.spare[stripe/layout.DataStripes]
	for len(t.gens) > 0 && t.gens[0].rows != t.open {
		rows := t.gens[0].rows
		t.gens = slices.Clone(t.gens[1:])
		t.removals.Add(-int32(rows.Removals()))
		if rows.Reset(); len(*spare) < layout.DataStripes {
			*spare = append(*spare, rows)
		}
	}
}

// stripe is the rows of a stripe in one part.
type stripe struct {
	open *rowbuffer.Rows // of the last generation, if that takes writes
	gens []generation    // oldest first. Dropping some needs all of the part's sorters
	read bool            // the memtable has rows of it, which were sorted for a reader

	removals atomic.Int32 // of ranges, in all generations
}

func (t *stripe) removeRange(lo, hi []byte) {
	t.open.RemoveRange(lo, hi)
	t.removals.Add(1)
}

// generation is the writes of a stripe that go into tables together.
type generation struct {
	rows  *rowbuffer.Rows
	since uint64 // its rows are in this log or in later ones
	began logfs.Age
}

// partList has 1, 2, 4 or 8 parts.
type partList []part

// bitSet has a bit for each of some parts, sorters or keys.
type bitSet uint32

// all yields the members in ascending order, which is the order of locking.
func (set bitSet) all(yield func(int) bool) {
	for ; set != 0 && yield(bits.TrailingZeros32(uint32(set))); set &= set - 1 {
	}
}

// sideChains is how many chains of a side stripe have the slots of one data stripe.
const sideChains = layout.StripeSlots / layout.DataStripes

// number returns the part of a chain. layout.ChainOf returns the chain of a key.
func (ps partList) number(chain int) int {
	if chain >= object.SlotCount {
		chain = chain % layout.StripeSlots * layout.DataStripes
	}
	return chain * len(ps) / object.SlotCount
}

func (ps partList) of(chain int) *part { return &ps[ps.number(chain)] }

// stripe returns the stripe of a chain, in the chain's part.
func (ps partList) stripe(chain int) *stripe {
	return &ps.of(chain).stripes[chain/layout.StripeSlots]
}

// eachStripe calls fn with one chain of each stripe of each part that has some of the chains first to last.
func (ps partList) eachStripe(first, last int, fn func(chain int)) {
	var previous *stripe
	for chain := first; chain <= last; chain += sideChains - chain%sideChains {
		if t := ps.stripe(chain); t != previous {
			previous = t
			fn(chain)
		}
	}
}

// spanning returns the parts of the chains first to last.
func (ps partList) spanning(first, last int) (set bitSet) {
	ps.eachStripe(first, last, func(chain int) { set |= 1 << ps.number(chain) })
	return set
}

// changedBy returns the parts that some writes change.
func (ps partList) changedBy(ws []object.Write) (set bitSet) {
	for i := 0; i < len(ws) && set != ps.every(); i++ {
		if w := &ws[i]; w.End == nil && layout.IsBuffered(w.Key) {
			set |= 1 << ps.number(layout.ChainOf(w.Key))
		} else if first, last, some := layout.Chains(w.Key, w.End); some {
			set |= ps.spanning(first, last)
		}
	}
	return set
}

// visit locks one part after the other, and calls fn with the part's keys among those in which.
func (ps partList) visit(keys [][]byte, which bitSet, fn func(p *part, own bitSet)) {
	var own [layout.DataStripes]bitSet
	for i := range which.all {
		own[ps.number(layout.ChainOf(keys[i]))] |= 1 << i
	}
	for n := range ps {
		if p := &ps[n]; own[n] != 0 {
			p.mu.Lock()
			fn(p, own[n])
			p.mu.Unlock()
		}
	}
}

// layout.AllStripes yields each stripe of each part, with the stripe's number.
func (ps partList) allStripes(yield func(int, *stripe) bool) {
	for n := range layout.Stripes {
		for i := range ps {
			if !yield(n, &ps[i].stripes[n]) {
				return
			}
		}
	}
}

func (ps partList) every() bitSet { return 1<<len(ps) - 1 }

func (ps partList) lock(set bitSet) {
	for n := range set.all {
		ps[n].mu.Lock()
	}
}

func (ps partList) unlock(set bitSet) {
	for n := range set.all {
		ps[n].mu.Unlock()
	}
}

func (ps partList) lockAll()   { ps.lock(ps.every()) }
func (ps partList) unlockAll() { ps.unlock(ps.every()) }
