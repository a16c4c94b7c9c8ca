package raw

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Requests writes the requests of a load, and recognizes their replies. Only the goroutine of Run calls it. It should not allocate.
type Requests interface {
	// Append appends one request. The tag comes back with the reply.
	Append(dst []byte) (out []byte, tag int64)
	// Expects reports whether a whole reply is right for the request with that tag. It is not called for error replies.
	Expects(tag int64, reply []byte) bool
}

// Load is one load for the raw client: requests until count are sent or the
// span is over, whichever bound is set.
type Load struct {
	Requests []Requests // by the index of the address that a connection goes to
	Pipeline int
	Count    int64
	Span     time.Duration
	// Interval, if set, makes an open loop: pipeline n is due n intervals after the start, whatever the replies do. It goes to the
	// connection that has been free the longest, and its latency counts from the time at which it was due. With a Span, the
	// pipelines that are still unsent at its end are dropped. REQUIRES: Count.
	Interval time.Duration
	// Tick, if longer than Interval, rounds the due times down to its multiples. The client then wakes less often, and uses less CPU.
	Tick time.Duration
	// Router, if set, chooses the address of each request. The connections then form groups with one connection to each address, and
	// a group has one request under way, like a thread with a cluster client. So a slow node gets its full share of the requests.
	// REQUIRES: Interval, a Pipeline of 1, the same Requests for all addresses, and equally many connections to each address.
	Router Router
}

// Router is the slot map of a cluster client. Only the goroutine of Run calls it.
type Router interface {
	// Target returns the index of the address for the request with that tag.
	Target(tag int64) int
	// Follow updates the map after MOVED has sent that request to addr. It returns false for an unknown address.
	Follow(tag int64, addr string) bool
}

// Result is what the raw client saw.
type Result struct {
	Elapsed   time.Duration
	Done      int64  // replies of every kind
	misses    int64  // but for those that were wanted
	wrong     int64  // values other than the one wanted
	wrongText string // how the first of them begins
	errors    int64
	Moved     int64  // of errors, those that send the client to another node
	firstText string // of the first error that is not such
	Hist      *hdrhistogram.Histogram
}

// Send is Run with a check of the replies. A result that comes with ErrReplies was measured, but is void.
func (c *Client) Send(ctx context.Context, l Load) (Result, error) {
	res, err := c.Run(ctx, l)
	if err != nil {
		return res, err
	}
	return res, res.Check()
}

// ErrReplies is wrapped when the server answered what spoils a measurement.
var ErrReplies = errors.New("replies spoil the measurement")

// movedShare is one in how many replies may send the client to another node: a cluster tells each connection once when it takes a
// node for dead, or for alive again.
const movedShare = 500

// ErrUnknownCommand is wrapped when the server is too old for a cell.
var ErrUnknownCommand = errors.New("unknown command")

// Check makes an error, a missing key or a wrong reply a failure: such replies cost a
// server less than the real ones.
func (r Result) Check() error {
	switch {
	case strings.HasPrefix(r.firstText, "-ERR unknown command"): // the protocol tells no other way
		return fmt.Errorf("%w: %s", ErrUnknownCommand, r.firstText)
	case r.errors > r.Moved:
		return fmt.Errorf("%w: %d of %d are errors, the first: %s", ErrReplies, r.errors, r.Done, r.firstText)
	case r.Moved > r.Done/movedShare:
		return fmt.Errorf("%w: %d of %d send the client to another node", ErrReplies, r.Moved, r.Done)
	}
	return r.CheckValues()
}

// Errors returns the number of error replies, and the first such reply that is not MOVED.
func (r Result) Errors() (count int64, first string) { return r.errors, r.firstText }

// CheckValues is Check for a load that may get error replies.
func (r Result) CheckValues() error {
	if r.misses > 0 {
		return fmt.Errorf("%w: %d of %d are nil: keys are missing, or not new", ErrReplies, r.misses, r.Done)
	}
	if r.wrong > 0 {
		return fmt.Errorf("%w: %d of %d are not what the cell expects, the first: %q", ErrReplies, r.wrong, r.Done, r.wrongText)
	}
	return nil
}
