package member

import (
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// early keeps requests for a node that was just admitted and has no core yet. The other members know it as a member and do not
// repeat their requests, and in a ring with few copies a write may need its answer.
type early struct {
	mu      sync.Mutex
	closed  bool // the core exists
	waiting []earlyMessages
	count   int
}

type earlyMessages struct {
	from object.NodeID
	ms   []wire.Message
	at   time.Time
}

const (
	maxEarly = 4096 // messages
	// earlyFor is how long a request is kept: about as long as the operation that needs the answer takes.
	earlyFor = 500 * time.Millisecond
)

// keep takes messages, and returns false if the core exists by now.
func (e *early) keep(from object.NodeID, ms []wire.Message, now time.Time) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return false
	}
	for len(e.waiting) > 0 && (e.count+len(ms) > maxEarly || now.Sub(e.waiting[0].at) > earlyFor) {
		e.count -= len(e.waiting[0].ms)
		e.waiting[0] = earlyMessages{}
		e.waiting = e.waiting[1:]
	}
	if e.count+len(ms) <= maxEarly {
		e.waiting = append(e.waiting, earlyMessages{from, slices.Clone(ms), now})
		e.count += len(ms)
	}
	return true
}

// close returns the messages that are not too old. From now on keep returns false.
func (e *early) close(now time.Time) (kept []earlyMessages) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, w := range e.waiting {
		if now.Sub(w.at) <= earlyFor {
			kept = append(kept, w)
		}
	}
	e.closed, e.waiting, e.count = true, nil, 0
	return kept
}
