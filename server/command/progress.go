package command

import (
	"fmt"
	"hash/fnv"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// errNoProgress ends a faulty command, which would otherwise run for ever under the lock of its partition.
const errNoProgress resp.Error = "ERR internal error: the command keeps asking for rows that it has read; it has changed nothing"

const (
	// freeTries is how many tries of a command are not watched. Nearly all commands need fewer.
	freeTries = 8
	// maxRepeats is how many tries in a row may ask for a read set that the command has had already.
	maxRepeats = 64
)

// progress watches the tries of one command. A correct command runs again only to read something new, so it never reaches maxRepeats,
// however many tries it needs.
type progress struct {
	tries   int
	longest int             // the most elements of any read set
	asked   map[uint64]bool // hashes of the read sets that were no longer than an earlier read set
	repeats int
}

// stuck is called with the read set of each further try. It reports whether the command goes in a circle.
func (p *progress) stuck(reads *object.ReadSet) bool {
	p.tries++
	if p.tries <= freeTries || len(reads.Elements) > p.longest {
		p.longest, p.repeats = max(p.longest, len(reads.Elements)), 0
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
	return false
}
