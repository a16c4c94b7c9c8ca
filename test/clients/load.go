package clients

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// Report is the results of some pipelines.
type Report struct {
	Calls     int
	Pause     time.Duration  // the longest
	Errors    map[string]int // by text
	Lost      []string       // describes each acknowledged pipeline that lacks an item
	Reordered []string       // describes each acknowledged pipeline that ran out of order
	Repeated  int            // pipelines with a command that ran twice
}

// Add adds the results of another report.
func (r *Report) Add(o Report) {
	r.Calls += o.Calls
	r.Pause = max(r.Pause, o.Pause)
	if r.Errors == nil {
		r.Errors = map[string]int{}
	}
	for text, n := range o.Errors {
		r.Errors[plainText(text)] += n
	}
	r.Lost = append(r.Lost, o.Lost...)
	r.Reordered = append(r.Reordered, o.Reordered...)
	r.Repeated += o.Repeated
}

// Failed is how many calls ended with an error.
func (r *Report) Failed() (n int) {
	for _, count := range r.Errors {
		n += count
	}
	return n
}

// Refused is how many calls ended with an error other than a timeout, which a slow machine can cause. GLIDE waits only 250 ms, and Jedis 2 s.
func (r *Report) Refused() (n int) {
	timeout := regexp.MustCompile(`TIMEOUT unknown|TimeoutError: timed out|^(Socket|RedisResponse)TimeoutException`)
	for text, count := range r.Errors {
		if !timeout.MatchString(text) {
			n += count
		}
	}
	return n
}

// ErrorText is the errors, the most frequent first.
func (r *Report) ErrorText() string {
	texts := slices.SortedFunc(maps.Keys(r.Errors), func(a, b string) int {
		if d := r.Errors[b] - r.Errors[a]; d != 0 {
			return d
		}
		return strings.Compare(a, b)
	})
	for i, text := range texts {
		texts[i] = fmt.Sprintf("%d x %s", r.Errors[text], text)
	}
	return strings.Join(texts, "; ")
}

// plainText is an error without the addresses, slots and times that make two of a kind differ.
func plainText(text string) string {
	return regexp.MustCompile(`[0-9]+([.:][0-9]+)*`).ReplaceAllString(strings.TrimSpace(text), "#")
}

// Ledger is the reports of one client by phase of a test.
type Ledger struct {
	mu     sync.Mutex
	phases map[string]*Report
}

// Note books a report.
func (l *Ledger) Note(phase string, r Report) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.phases == nil {
		l.phases = map[string]*Report{}
	}
	if l.phases[phase] == nil {
		l.phases[phase] = &Report{}
	}
	l.phases[phase].Add(r)
}

// Of is the report of some phases together.
func (l *Ledger) Of(phases ...string) Report {
	l.mu.Lock()
	defer l.mu.Unlock()
	sum := Report{}
	for _, phase := range phases {
		if r := l.phases[phase]; r != nil {
			sum.Add(*r)
		}
	}
	return sum
}

// partitions is how many a ring has that was set up with defaults.
const partitions = 1024

// EvenKeys are hash tags, one in each partition of a ring: a client that uses them all alike sends each node exactly its
// share of the partitions. They come in an order that has nothing to do with that of the partitions.
func EvenKeys() []string {
	var found [partitions]string
	var keys []string
	for i := 0; len(keys) < partitions; i++ {
		tag := fmt.Sprintf("t%d", i)
		if p := harness.SlotOf(tag) / (harness.Slots / partitions); found[p] == "" {
			found[p] = tag
			keys = append(keys, "{"+tag+"}")
		}
	}
	return keys
}
