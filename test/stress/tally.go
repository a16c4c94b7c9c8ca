package stress

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/rondokv/rondo/test/ledger"
)

// disturbedAfter is the time after which a command counts as having met a fault.
const disturbedAfter = 500 * time.Millisecond

// Tally counts commands. The zero value is empty.
type Tally struct {
	Counts    [ledger.Outcomes]int
	Disturbed int            // failed or slow
	Errors    map[string]int // error replies, by their text without numbers
	Gap       time.Duration  // the longest time in which a worker had no success

	times *hdrhistogram.Histogram // in timeUnit
}

const timeUnit = 10 * time.Microsecond

var numbers = regexp.MustCompile(`[0-9]+([.:][0-9]+)*`)

func (t *Tally) prepare() {
	if t.times == nil {
		t.times, t.Errors = hdrhistogram.New(1, int64(5*time.Minute/timeUnit), 2), map[string]int{}
	}
}

func (t *Tally) record(r Reply, took time.Duration) {
	t.prepare()
	t.Counts[r.Outcome]++
	_ = t.times.RecordValue(min(int64(took/timeUnit), t.times.HighestTrackableValue())) // it is in range
	if !r.OK() || took > disturbedAfter {
		t.Disturbed++
	}
	if !r.OK() && r.Text != "" {
		t.Errors[numbers.ReplaceAllString(strings.TrimSpace(r.Text), "#")]++
	}
}

func (t *Tally) add(o *Tally) {
	t.prepare()
	for i, n := range o.Counts {
		t.Counts[i] += n
	}
	for text, n := range o.Errors {
		t.Errors[text] += n
	}
	t.Disturbed, t.Gap = t.Disturbed+o.Disturbed, max(t.Gap, o.Gap)
	t.times.Merge(o.times)
}

// OK returns how many commands succeeded.
func (t Tally) OK() int { return t.Counts[ledger.OK] }

// Failed returns how many commands did not succeed.
func (t Tally) Failed() (n int) {
	for _, count := range t.Counts {
		n += count
	}
	return n - t.OK()
}

// Quantile returns the time within which a share of the commands ended, to two digits. The share 1 gives the longest time.
func (t Tally) Quantile(share float64) time.Duration {
	t.prepare()
	return time.Duration(t.times.ValueAtQuantile(100*share)) * timeUnit
}

func (t Tally) String() string {
	var b strings.Builder
	for o, n := range t.Counts {
		if n > 0 {
			fmt.Fprintf(&b, "%d %s, ", n, ledger.Outcome(o))
		}
	}
	fmt.Fprintf(&b, "p50 %v, p99 %v, longest %v, gap %v", t.Quantile(0.5), t.Quantile(0.99), t.Quantile(1), t.Gap.Round(time.Millisecond))
	return b.String()
}

// Filter selects commands. A zero field matches all commands.
type Filter struct {
	Phase string // see Load.Begin
	Group string // see Spec
	Kind  string // see Worker.Run
	Node  int    // the Number of the node that was asked; only for Load.Recent
}

func (f Filter) matches(c Filter) bool {
	return c == Filter{cmp.Or(f.Phase, c.Phase), cmp.Or(f.Group, c.Group), cmp.Or(f.Kind, c.Kind), cmp.Or(f.Node, c.Node)}
}

// tallies has a tally for each combination that has occurred.
type tallies map[Filter]*Tally

func (m tallies) of(f Filter) *Tally {
	if m[f] == nil {
		m[f] = new(Tally)
	}
	return m[f]
}

func (m tallies) addTo(sum *Tally, f Filter) {
	for key, t := range m {
		if f.matches(key) {
			sum.add(t)
		}
	}
}
