package tier

import (
	"context"
	"errors"
	"math/bits"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
)

const (
	maxAttempts = 3
	// An extra request adds extraCost to a debt, and an answered read takes 1 off. Hedges stop at half of maxDebt, which leaves the rest to retries.
	extraCost = 10
	maxDebt   = 20 * extraCost
	// hedgeMemory limits the buffers of hedges. A read that does not fit is not hedged.
	hedgeMemory = 8 << 20

	// A read is late after lateFactor times the median of its size class. Each class has four times the bytes of the previous class.
	lateFactor               = 3
	sizeClasses, classBytes  = 5, 32 << 10
	firstMedian, leastMedian = 50 * time.Millisecond, 20 * time.Millisecond
)

var errSuperseded = errors.New("another request for the same bytes was answered first")

// hedger repeats a read that has failed (a retry) or is late (a hedge).
type hedger struct {
	memory *semaphore.Weighted

	mu      sync.Mutex
	medians [sizeClasses]time.Duration
	debt    int
	failing bool // all attempts of the last read have failed, so more requests would only add to an outage
}

// newHedger takes the limit for the buffers of hedges. With 0, reads are only retried.
func newHedger(hedgeBytes int64) *hedger {
	h := &hedger{memory: semaphore.NewWeighted(hedgeBytes)}
	for class := range h.medians {
		h.medians[class] = firstMedian << class
	}
	return h
}

func sizeClass(size int64) int { return min(bits.Len64(uint64(size/classBytes))/2, sizeClasses-1) }

type readResult struct {
	data []byte
	err  error
}

// read returns the first answer, or else the last failure. Calls of attempt overlap, and must return as soon as their context ends.
func (h *hedger) read(ctx context.Context, size int64, attempt func(context.Context) readResult) (r readResult) {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(errSuperseded)
	results := make(chan readResult, maxAttempts)
	send := func() { results <- attempt(ctx) }
	began, late := time.Now(), time.NewTicker(h.patience(size))
	defer late.Stop()

	running.Go(send)
	for sent, failed := 1, 0; failed < sent; {
		select {
		case r = <-results:
			if isAnswer(r.err) {
				h.noteAnswer(size, time.Since(began))
				return r
			}
			failed++
			granted := sent < maxAttempts && ctx.Err() == nil && h.borrow(maxDebt)
			if granted {
				sent++
				running.Go(send)
			}
		case <-late.C:
			granted := sent < maxAttempts && ctx.Err() == nil && h.reserveHedge(size)
			if granted {
				sent++
				running.Go(func() {
					defer h.memory.Release(size)
					send()
				})
			}
		}
	}
	h.noteFailure()
	return r
}

func (h *hedger) patience(size int64) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	return lateFactor * h.medians[sizeClass(size)]
}

// borrow pays for an extra request, unless the debt would exceed limit.
func (h *hedger) borrow(limit int) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.failing || h.debt+extraCost > limit {
		return false
	}
	h.debt += extraCost
	return true
}

// reserveHedge pays for a hedge, and takes memory that the caller must release.
func (h *hedger) reserveHedge(size int64) bool {
	fits := h.memory.TryAcquire(size)
	paid := fits && h.borrow(maxDebt/2)
	if fits && !paid {
		h.memory.Release(size)
	}
	return paid
}

// noteAnswer moves the median one step towards the time of a read. The step ignores the distance, so rare slow reads do not delay later hedges.
func (h *hedger) noteAnswer(size int64, took time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.debt, h.failing = max(h.debt-1, 0), false
	median := &h.medians[sizeClass(size)]
	if step := *median / 8; took > *median {
		*median += step
	} else {
		*median = max(*median-step, leastMedian)
	}
}

func (h *hedger) noteFailure() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.failing = true
}
