package stats

import (
	"maps"
	"slices"
	"strings"
	"sync"
)

// Scripts can return any text as an error, so the number and the length of the codes that are counted have limits.
const (
	maxErrorCodes   = 128
	maxErrorCodeLen = 31
)

// Errors counts error replies by their code, the first word.
type Errors struct {
	mu     sync.Mutex
	counts map[string]int64
}

// ErrorCount is the number of error replies with one code.
type ErrorCount struct {
	Code  string
	Count int64
}

// ErrorCode returns the code of an error reply, in a form that can be part of a field's name in INFO. As in Redis, a text that does not begin
// with a short word and a space counts as ERR. A line break counts as a space, which is what the client gets for it.
func ErrorCode(text string) string {
	end := strings.IndexAny(text[:min(len(text), maxErrorCodeLen+1)], " \r\n")
	if end <= 0 {
		return "ERR"
	}
	return strings.Map(func(r rune) rune {
		if r <= ' ' || r > '~' || r == ':' || r == '#' {
			return '_'
		}
		return r
	}, text[:end])
}

// Add counts an error reply by its text.
func (e *Errors) Add(text string) { e.AddCode(ErrorCode(text), 1) }

// AddCode counts error replies by their code.
func (e *Errors) AddCode(code string, count int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if n, known := e.counts[code]; known {
		e.counts[code] = n + count
		return
	}
	if e.counts == nil {
		e.counts = make(map[string]int64)
	}
	if len(e.counts) < maxErrorCodes {
		e.counts[strings.Clone(code)] = count // a copy, so that the text can be freed
	}
}

// All returns the counts, sorted by code.
func (e *Errors) All() []ErrorCount {
	e.mu.Lock()
	defer e.mu.Unlock()
	var out []ErrorCount
	for _, code := range slices.Sorted(maps.Keys(e.counts)) {
		out = append(out, ErrorCount{code, e.counts[code]})
	}
	return out
}

// Reset clears the counts.
func (e *Errors) Reset() {
	e.mu.Lock()
	defer e.mu.Unlock()
	clear(e.counts)
}
