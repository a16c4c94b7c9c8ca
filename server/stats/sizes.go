package stats

import (
	"math/bits"
	"sync/atomic"
)

// sizeBuckets is the number of limits of Sizes: 1, 2, 4 ... 1024.
const sizeBuckets = 11

// Sizes is a histogram of small positive numbers. Any goroutine may use it.
type Sizes struct {
	sum    atomic.Int64
	counts [sizeBuckets + 1]atomic.Int64 // the last one has the numbers above all limits
}

// Add counts a number. REQUIRES: n > 0.
func (h *Sizes) Add(n int) {
	h.sum.Add(int64(n))
	h.counts[min(bits.Len(uint(n-1)), sizeBuckets)].Add(1)
}

// Reset clears the histogram.
func (h *Sizes) Reset() {
	h.sum.Store(0)
	for i := range h.counts {
		h.counts[i].Store(0)
	}
}

// Read returns how many numbers were counted, their sum, and for each limit how many of them did not exceed it.
func (h *Sizes) Read() (count, sum int64, upTo map[float64]uint64) {
	upTo = make(map[float64]uint64, sizeBuckets)
	for i := range h.counts {
		if count += h.counts[i].Load(); i < sizeBuckets {
			upTo[float64(int(1)<<i)] = uint64(count)
		}
	}
	return count, h.sum.Load(), upTo
}
