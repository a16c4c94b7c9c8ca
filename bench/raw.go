package bench

import (
	"context"
	"errors"
	"fmt"
	"strings"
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
	if r.done == 0 {
		return Sample{}
	}
	return Sample{Operations: r.done, Elapsed: r.elapsed, Throughput: float64(r.done) / r.elapsed.Seconds(), Latency: load.Summarize(r.hist)}
}

// send is run with a check of the replies. A result that comes with errReplies was measured, but is void.
func (c *rawClient) send(ctx context.Context, l rawLoad) (rawResult, error) {
	res, err := c.run(ctx, l)
	if err != nil {
		return res, err
	}
	return res, res.check()
}

// errReplies is wrapped when the server answered what spoils a measurement.
var errReplies = errors.New("replies spoil the measurement")

// movedShare is one in how many replies may send the client to another node: a cluster tells each connection once when it takes a
// node for dead, or for alive again.
const movedShare = 500

// errUnknownCommand is wrapped when the server is too old for a cell.
var errUnknownCommand = errors.New("unknown command")

// check makes an error, a missing key or a wrong reply a failure: such replies cost a
// server less than the real ones.
func (r rawResult) check() error {
	switch {
	case strings.HasPrefix(r.firstText, "-ERR unknown command"): // the protocol tells no other way
		return fmt.Errorf("%w: %s", errUnknownCommand, r.firstText)
	case r.errors > r.moved:
		return fmt.Errorf("%w: %d of %d are errors, the first: %s", errReplies, r.errors, r.done, r.firstText)
	case r.moved > r.done/movedShare:
		return fmt.Errorf("%w: %d of %d send the client to another node", errReplies, r.moved, r.done)
	}
	if r.misses > 0 {
		return fmt.Errorf("%w: %d of %d are nil: keys are missing, or not new", errReplies, r.misses, r.done)
	}
	if r.wrong > 0 {
		return fmt.Errorf("%w: %d of %d are not what the cell expects, the first: %q", errReplies, r.wrong, r.done, r.wrongText)
	}
	return nil
}
