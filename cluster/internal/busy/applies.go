package busy

import (
	"sync/atomic"
	"time"
)

// Applies detects the write stalls of a store that does not report them. A stall is a time in which batches wait and the store takes none.
type Applies struct {
	waiting  atomic.Int32
	returned atomic.Bool // since the last call of stall
	began    time.Time   // when stall first saw the present stall; zero: there is none
}

// Begin records that a batch waits for the store.
func (a *Applies) Begin() { a.waiting.Add(1) }

// End records that the store has taken or refused that batch.
func (a *Applies) End() {
	a.returned.Store(true)
	a.waiting.Add(-1)
}

// stall returns the age of the present stall, or 0. Only the ticker calls it.
func (a *Applies) stall() time.Duration {
	returned := a.returned.Swap(false)
	if a.waiting.Load() == 0 {
		a.began = time.Time{}
		return 0
	}
	if returned || a.began.IsZero() {
		a.began = time.Now()
	}
	return max(1, time.Since(a.began))
}
