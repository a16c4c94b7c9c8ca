package inventory

import (
	"math"

	"github.com/rondokv/rondo/datatype/object"
)

// An overwrite must record the totals that it resets, so its writer may leave the former row unread only if that row has no totals.
// See "Counters" in docs/design/overwrites.md.

// Prefixes is a Bloom filter of the letters with which keys begin. It is stored, so its hash must never change.
type Prefixes uint64

const (
	anyPrefix = Prefixes(math.MaxUint64)
	// prefixBytes limits the letters that count.
	prefixBytes = 16
)

// prefixOf returns the filter that has only one key.
func prefixOf(name []byte) Prefixes {
	n := 0
	for n < min(len(name), prefixBytes) && isLetter(name[n]) {
		n++
	}
	return 1 << (checksum(name[:n]) % 64)
}

func isLetter(c byte) bool {
	lower := c | 0x20
	return 'a' <= lower && lower <= 'z'
}

// MayHave reports whether the filter may have a key.
func (f Prefixes) MayHave(name []byte) bool { return f != 0 && f&prefixOf(name) != 0 }

// counterOf returns the filter of a key row if the row has totals, and else the empty filter.
func counterOf(key, row []byte) Prefixes {
	if !object.PeekTotals(row) {
		return 0
	}
	return prefixOf(object.KeyName(key))
}

// Counters returns a filter that has each key whose row has totals. It is incomplete while the partition is Scanning.
func (p *Partition) Counters() Prefixes { return p.state.counters }

// BeginCheck begins a walk over all key rows, which may end with Change.Checked. Walks must not overlap.
func (p *Partition) BeginCheck() { p.sinceCheck = 0 }

// Counters is Partition.Counters for the rows that were added.
func (l *Load) Counters() Prefixes { return l.counters }
