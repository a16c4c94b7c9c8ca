package engine

import (
	"cmp"
	"slices"
	"sync/atomic"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/rowbuffer"
)

const (
	// mostRemovals bounds how many removals of ranges a read has to look at. At half as many a stripe goes into tables.
	mostRemovals = 256
	// mostKept is how many logs may begin before a stripe goes into tables, however little it has.
	mostKept = 2 * layout.Stripes
	// After quietTicks sync intervals without a write it is mostKeptQuiet, so that an idle store frees their room.
	quietTicks    = 3
	mostKeptQuiet = 3
)

// stripe is the rows of a stripe in one part.
type stripe struct {
	open *rowbuffer.Rows // of the last generation, if that takes writes
	gens []generation    // oldest first. Dropping some needs all of the part's sorters
	read bool            // the memtable has rows of it, which were sorted for a reader

	removals atomic.Int32 // of ranges, in all generations
}

// generation is the writes of a stripe that go into tables together.
type generation struct {
	rows  *rowbuffer.Rows
	since uint64 // its rows are in this log or in later ones
	began logfs.Age
}

func (t *stripe) removeRange(lo, hi []byte) {
	t.open.RemoveRange(lo, hi)
	t.removals.Add(1)
}

// bytesIn returns how many bytes of records some stripes have.
func (w *writeBuffer) bytesIn(set layout.StripeSet) (bytes int64) {
	w.parts.lockAll()
	defer w.parts.unlockAll()
	for n, t := range w.parts.allStripes {
		for i := 0; i < len(t.gens) && set.Has(n); i++ {
			bytes += int64(t.gens[i].rows.Size())
		}
	}
	return bytes
}

// stripeLoad is what decides when a stripe goes into tables.
type stripeLoad struct {
	stripe, bytes int
	read          bool
	overdue       bool // it has many removals, or keeps much of the log, which a start has to read
}

// due returns the stripes that are to go into tables now.
func (w *writeBuffer) due(now logfs.Age, quiet bool) layout.StripeSet {
	w.parts.lockAll()
	defer w.parts.unlockAll()
	var loads [layout.Stripes]stripeLoad
	for n, t := range w.parts.allStripes {
		l := &loads[n]
		l.stripe, l.read, l.overdue = n, l.read || t.read, l.overdue || t.removals.Load() >= mostRemovals/2
		for _, g := range t.gens {
			if quiet && now.Files-g.began.Files > mostKeptQuiet {
				return 1 << n // alone, which touches little of a memtable
			}
			l.bytes += g.rows.Size()
			l.overdue = l.overdue || now.Files-g.began.Files > mostKept || now.Bytes-g.began.Bytes > int64(w.size)*5/2
		}
	}
	return chooseStripes(loads[:], w.size)
}

// chooseStripes takes the stripes that are overdue, or else the fullest one once the room that is left would just last while it goes. Those
// that were read go along, since the flush makes a table of them in any case, as long as a memtable has room for them.
func chooseStripes(loads []stripeLoad, size int) (set layout.StripeSet) {
	slices.SortFunc(loads, func(a, b stripeLoad) int { return cmp.Compare(b.bytes, a.bytes) })
	overdue := slices.ContainsFunc(loads, func(l stripeLoad) bool { return l.overdue })
	used, chosen := 0, 0
	for i, l := range loads {
		used += l.bytes
		if i == 0 && !overdue || (l.overdue || l.read) && chosen < size*2/5 {
			set |= 1 << l.stripe
			chosen += l.bytes
		}
	}
	if !overdue && size-used > max(chosen*3/2, size/4) {
		return 0
	}
	return set
}
