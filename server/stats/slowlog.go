package stats

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/resp"
)

// How much of a command an entry keeps, as in Redis.
const (
	slowlogMaxArgs  = 32
	slowlogMaxBytes = 128
)

// SlowEntry is a command that took long.
type SlowEntry struct {
	id         int64
	args       []resp.Value
	When       time.Time
	Duration   time.Duration
	Addr, Name string // of the client
	User       string // SLOWLOG GET shows neither the user nor the database
	DB         uint8
	// Partitions is how many a transaction over several slots has touched; 0 for other commands. It is shown as a last argument, since
	// clients expect an entry to have six fields.
	Partitions int
}

// Slowlog keeps the last slow commands. A fast command costs one atomic load.
type Slowlog struct {
	threshold atomic.Int64 // nanoseconds; negative: off

	mu      sync.Mutex
	limit   int
	entries []SlowEntry // oldest first
	lastID  int64
}

// Slow reports whether a command that took d belongs in the log.
func (l *Slowlog) Slow(d time.Duration) bool {
	t := l.threshold.Load()
	return t >= 0 && int64(d) >= t
}

// Configure sets new limits, and keeps the newest entries.
func (l *Slowlog) Configure(slowerThan time.Duration, maxLen int) {
	l.threshold.Store(int64(slowerThan))
	l.mu.Lock()
	defer l.mu.Unlock()
	l.limit = max(maxLen, 0)
	l.trimLocked()
}

// trimLocked removes the oldest entries above the limit.
func (l *Slowlog) trimLocked() {
	over := max(len(l.entries)-l.limit, 0)
	clear(l.entries[:over])
	l.entries = l.entries[over:]
}

// Add logs a command. It copies the parts of the arguments that it keeps, so that the log does not hold large values in memory.
// REQUIRES: args are redacted.
func (l *Slowlog) Add(e SlowEntry, args [][]byte) {
	e.args = trimArgs(args)
	if e.Partitions > 0 {
		e.args = append(e.args, resp.BulkString(fmt.Sprintf("... (partitions: %d)", e.Partitions)))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	e.id = l.lastID
	l.lastID++
	l.entries = append(l.entries, e)
	l.trimLocked()
}

// Newest returns at most n entries, newest first; all of them if n is negative.
func (l *Slowlog) Newest(n int) []SlowEntry {
	l.mu.Lock()
	defer l.mu.Unlock()
	if n < 0 || n > len(l.entries) {
		n = len(l.entries)
	}
	newest := slices.Clone(l.entries[len(l.entries)-n:])
	slices.Reverse(newest)
	return newest
}

// Len returns the number of entries.
func (l *Slowlog) Len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.entries)
}

// Reset removes all entries.
func (l *Slowlog) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = nil
}

// ID returns the entry's number, which is unique within a run of the node.
func (e *SlowEntry) ID() int64 { return e.id }

// Args returns the arguments as SLOWLOG GET shows them.
func (e *SlowEntry) Args() []string {
	args := make([]string, len(e.args))
	for i := range e.args {
		args[i] = e.args[i].Str
	}
	return args
}

// Reply is the entry as SLOWLOG GET shows it.
func (e *SlowEntry) Reply() resp.Value {
	return resp.Array(
		resp.Int(e.id), resp.Int(e.When.Unix()), resp.Int(e.Duration.Microseconds()),
		resp.Array(e.args...), resp.BulkString(e.Addr), resp.BulkString(e.Name),
	)
}

// trimArgs keeps the first 32 arguments, each up to 128 bytes, and says how much is left out.
func trimArgs(args [][]byte) []resp.Value {
	n := len(args)
	if n > slowlogMaxArgs {
		n = slowlogMaxArgs - 1
	}
	out := make([]resp.Value, 0, n+1)
	for _, a := range args[:n] {
		if len(a) <= slowlogMaxBytes {
			out = append(out, resp.BulkString(string(a)))
			continue
		}
		out = append(out, resp.BulkString(fmt.Sprintf("%s... (%d more bytes)", a[:slowlogMaxBytes], len(a)-slowlogMaxBytes)))
	}
	if n < len(args) {
		out = append(out, resp.BulkString(fmt.Sprintf("... (%d more arguments)", len(args)-n)))
	}
	return out
}
