package engine

import (
	"sync/atomic"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/logfs"
)

const (
	// lullBytes is how much a store may write in a sync interval of a lull. Background work alone writes less.
	lullBytes = 16 << 10
	// lullShare: in a lull, a stripe goes into tables if it keeps more bytes of logs than this part of the write buffer's size.
	lullShare = 8
)

// lull notices when a store gets almost no writes. The store then shortens the logs that a start after a crash must read.
type lull struct {
	written int64        // at the last tick
	ticks   atomic.Int32 // sync intervals in a row with few writes, up to quietTicks
}

// tick ends a sync interval. written counts since the start, and grows by up to most in an interval of a lull.
func (l *lull) tick(written, most int64) {
	if written-l.written > most {
		l.ticks.Store(0)
	} else if l.ticks.Load() < quietTicks {
		l.ticks.Add(1)
	}
	l.written = written
}

// due returns a stripe that is to go into tables now, or none.
func (l *lull) due(w *writeBuffer, now logfs.Age) layout.StripeSet {
	if l.ticks.Load() < quietTicks {
		return 0
	}
	w.parts.lockAll()
	defer w.parts.unlockAll()
	for n, t := range w.parts.allStripes {
		if len(t.gens) > 0 && now.Bytes-t.gens[0].began.Bytes > int64(w.size/lullShare) {
			return 1 << n
		}
	}
	return 0
}
