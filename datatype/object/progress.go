package object

import (
	"errors"
	"fmt"
	"hash/fnv"
)

// A ProgressGuard ends an operation that keeps asking for more rows. A faulty operation would otherwise run for ever under the lock of
// its partition. Every loop that evaluates an operation again, and has no deadline, uses a Guard.
//
// It also has the error with which a load notifies an operation of a storage tier.

// ErrStuck is the error of an operation that a Guard has ended.
var ErrStuck = errors.New("internal error: the command keeps asking for rows that it has read; it has changed nothing")

const (
	// freeTries is how many tries of a command are not watched. Nearly all commands need fewer.
	freeTries = 8
	// maxRepeats is how many tries in a row may ask for a read set that the command has had already.
	maxRepeats = 64
	// maxAsked is how many different read sets a command may ask for without asking for a longer one.
	maxAsked = 1 << 20
)

// ProgressGuard watches the tries of one command. A correct command runs again only to read something new, so it never reaches maxRepeats,
// however many tries it needs. Memory limits how long a read set can get. The zero Guard is ready.
type ProgressGuard struct {
	tries   int
	longest int             // the most keys and elements of any read set
	asked   map[uint64]bool // hashes of the read sets that were no longer than an earlier read set
	repeats int
}

// Stuck is called with the read set of each further try. It reports whether the command goes in a circle.
func (p *ProgressGuard) Stuck(reads *ReadSet) bool {
	p.tries++
	if n := len(reads.Keys) + len(reads.Elements); p.tries <= freeTries || n > p.longest {
		p.longest, p.repeats = max(p.longest, n), 0
		return false
	}
	h := fnv.New64a()
	for _, e := range reads.Elements {
		_, _ = fmt.Fprintf(h, "%d %q %v %v %v\n", e.Key, e.Sub, e.Count, e.Run, e.Sample) // it prints the fields of a run or a sample, and cannot fail
	}
	if p.asked[h.Sum64()] {
		p.repeats++
		return p.repeats >= maxRepeats
	}
	if p.asked == nil {
		p.asked = make(map[uint64]bool)
	}
	p.asked[h.Sum64()], p.repeats = true, 0
	return len(p.asked) >= maxAsked
}
