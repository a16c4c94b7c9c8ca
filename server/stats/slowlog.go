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
	id          int64
	Args        []SlowArg // the first arguments. Slowlog.Add sets them
	OmittedArgs int       // how many arguments followed Args
	When        time.Time
	Duration    time.Duration
	Addr, Name  string // of the client
	User        string // SLOWLOG GET shows neither the user nor the database
	DB          uint8
	Partitions  int // how many a transaction over several slots has touched; 0 for other commands
}

// SlowArg is the start of an argument of a slow command.
type SlowArg struct {
	Text         string
	OmittedBytes int // how many bytes followed Text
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
	e.Args, e.OmittedArgs = trimArgs(args)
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

// Reply is the entry as SLOWLOG GET shows it.
func (e *SlowEntry) Reply() resp.Value {
	return resp.Array(
		resp.Int(e.id), resp.Int(e.When.Unix()), resp.Int(e.Duration.Microseconds()),
		resp.Array(resp.BulkStrings(e.markedArgs())...), resp.BulkString(e.Addr), resp.BulkString(e.Name),
	)
}

// markedArgs returns the arguments with Redis's markers for omitted parts. The partitions get such a marker too, because clients expect
// an entry to have six fields.
func (e *SlowEntry) markedArgs() (words []string) {
	for _, a := range e.Args {
		word := a.Text
		if a.OmittedBytes > 0 {
			word += fmt.Sprintf("... (%d more bytes)", a.OmittedBytes)
		}
		words = append(words, word)
	}
	if e.OmittedArgs > 0 {
		words = append(words, fmt.Sprintf("... (%d more arguments)", e.OmittedArgs))
	}
	if e.Partitions > 0 {
		words = append(words, fmt.Sprintf("... (partitions: %d)", e.Partitions))
	}
	return words
}

// trimArgs copies the start of the first arguments, and returns how many arguments it has omitted.
func trimArgs(args [][]byte) (kept []SlowArg, omitted int) {
	n := len(args)
	if n > slowlogMaxArgs {
		n = slowlogMaxArgs - 1 // the marker counts too
	}
	kept = make([]SlowArg, n)
	for i, a := range args[:n] {
		size := min(len(a), slowlogMaxBytes)
		kept[i] = SlowArg{Text: string(a[:size]), OmittedBytes: len(a) - size}
	}
	return kept, len(args) - n
}
