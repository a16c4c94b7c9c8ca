package stats

import (
	"math/bits"
	"sync/atomic"

	"github.com/rondokv/rondo/resp"
)

// buckets is the number of buckets of a histogram. Each covers a power of two of nanoseconds, up to 2^37, which is over two minutes.
const buckets = 38

// Histogram counts latencies. Any goroutine may use it.
type Histogram struct {
	nanos  atomic.Int64
	counts [buckets]atomic.Int64
}

// Add counts n operations that each had a latency of nanos.
func (h *Histogram) Add(n, nanos int64) {
	h.nanos.Add(n * nanos)
	h.counts[min(bits.Len64(uint64(max(nanos, 0))), buckets-1)].Add(n)
}

// Reset clears the histogram.
func (h *Histogram) Reset() {
	h.nanos.Store(0)
	for i := range h.counts {
		h.counts[i].Store(0)
	}
}

// Snapshot returns the current counts.
func (h *Histogram) Snapshot() (s Snapshot) {
	s.Merge(h)
	return s
}

// Snapshot is a copy of one histogram, or the sum of several.
type Snapshot struct {
	Counts [buckets]int64 // Counts[i] is the number of latencies below 2^i ns that are in no lower bucket
	Total  int64          // the sum of Counts
	Nanos  int64          // the sum of the latencies
}

// Merge adds the current counts of a histogram.
func (h *Snapshot) Merge(from *Histogram) {
	for i := range from.counts {
		n := from.counts[i].Load()
		h.Counts[i] += n
		h.Total += n
	}
	h.Nanos += from.nanos.Load()
}

// bucketMicros returns the upper bound of bucket i in microseconds, with the labels of Redis's two-digit histogram: 1 2 4 8 16 33
// 66 132 ...
func bucketMicros(i int) int64 {
	const shortest = 10 // 2^10 ns is the first label
	i = max(i, shortest)
	return (int64(1)<<i + int64(1)<<(i-7) - 1) / 1000
}

// Percentile returns the upper bound, in microseconds, of the bucket that contains percentile p.
func (h *Snapshot) Percentile(p float64) float64 {
	rank := p / 100 * float64(h.Total)
	var seen int64
	for i, n := range h.Counts {
		seen += n
		if n > 0 && float64(seen) >= rank {
			return float64(int64(1)<<i) / 1000
		}
	}
	return 0
}

// Reply returns the histogram as LATENCY HISTOGRAM shows it: each bound with the number of calls that did not exceed it. Bounds
// at which this number does not grow are left out.
func (h *Snapshot) Reply() resp.Value {
	var kvs []resp.Value
	var seen, shown int64
	for i, n := range h.Counts {
		seen += n
		// Buckets below the first label are added to it.
		if next := i + 1; next < len(h.Counts) && bucketMicros(next) == bucketMicros(i) {
			continue
		}
		if seen > shown {
			kvs = append(kvs, resp.Int(bucketMicros(i)), resp.Int(seen))
			shown = seen
		}
	}
	return resp.Map(resp.BulkString("calls"), resp.Int(h.Total), resp.BulkString("histogram_usec"), resp.Map(kvs...))
}
