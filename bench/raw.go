package bench

import (
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/rondokv/rondo/bench/load"
)

// rawLoad is one load for the raw client: requests until count are sent or the
// span is over, whichever bound is set.
type rawLoad struct {
	requests []*requests // by the index of the address that a connection goes to
	pipeline int
	count    int64
	span     time.Duration
}

// rawResult is what the raw client saw.
type rawResult struct {
	elapsed   time.Duration
	done      int64  // replies of every kind
	misses    int64  // but for those that were wanted
	wrong     int64  // values other than the one wanted
	wrongText string // how the first of them begins
	errors    int64
	moved     int64  // of errors, those that send the client to another node
	firstText string // of the first error that is not such
	hist      *hdrhistogram.Histogram
}

// sample has the figures that the client knows.
func (r rawResult) sample() Sample {
	return Sample{Operations: r.done, Elapsed: r.elapsed, Throughput: float64(r.done) / r.elapsed.Seconds(), Latency: load.Summarize(r.hist)}
}
