package engine

import "sync"

// mostSorters is how many goroutines can sort the rows of one part. The sorters of all parts must fit into a bitSet.
const mostSorters = 4

// sorter is the right to give Pebble the rows of some chains, and the memory for that.
type sorter struct {
	mu     sync.Mutex
	chains []chain
	rows   []drainedRow
	order  []sortedRow
}

// sorters divides the chains of each part among a few sorters, pacedSlots at a time. Their mutexes come before those of the parts, and
// before all locks of Pebble.
//
//   - A chain's sorter is held while its rows go to Pebble, and while Pebble is asked for them in order.
//   - All sorters of a part are held while it loses a range, a generation, or the pieces of a long row.
type sorters struct {
	parts   bufferParts
	perPart int
	all     []sorter
}

func newSorters(parts bufferParts) sorters {
	perPart := min(len(parts), mostSorters)
	return sorters{parts, perPart, make([]sorter, len(parts)*perPart)}
}

func (s *sorters) number(chain int) int {
	return s.parts.number(chain)*s.perPart + chain/pacedSlots%s.perPart
}

func (s *sorters) of(chain int) *sorter { return &s.all[s.number(chain)] }

// lockChains locks the sorters of the chains first to last, and returns them for unlock.
func (s *sorters) lockChains(first, last int) (set bitSet) {
	for chain := first - first%pacedSlots; chain <= last; chain += pacedSlots {
		set |= 1 << s.number(chain)
	}
	return s.lock(set)
}

// lockParts locks all sorters of some parts, and returns them for unlock.
func (s *sorters) lockParts(parts bitSet) (set bitSet) {
	for n := range parts.all {
		set |= (1<<s.perPart - 1) << (n * s.perPart)
	}
	return s.lock(set)
}

func (s *sorters) lock(set bitSet) bitSet {
	for n := range set.all {
		s.all[n].mu.Lock()
	}
	return set
}

func (s *sorters) unlock(set bitSet) {
	for n := range set.all {
		s.all[n].mu.Unlock()
	}
}
