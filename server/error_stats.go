package server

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

// errorStats counts error replies by their code, the first word.
type errorStats struct {
	mu     sync.Mutex
	counts map[string]int64
}

type errorCount struct {
	code  string
	count int64
}

// errorCode returns the code of an error reply, in a form that can be part of a field's name in INFO. As in Redis, a text that does not begin
// with a short word and a space counts as ERR. A line break counts as a space, which is what the client gets for it.
func errorCode(text string) string {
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

// add counts an error reply by its text.
func (e *errorStats) add(text string) { e.addCode(errorCode(text), 1) }

// addCode counts error replies by their code.
func (e *errorStats) addCode(code string, count int64) {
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

// all returns the counts, sorted by code.
func (e *errorStats) all() []errorCount {
	e.mu.Lock()
	defer e.mu.Unlock()
	var out []errorCount
	for _, code := range slices.Sorted(maps.Keys(e.counts)) {
		out = append(out, errorCount{code, e.counts[code]})
	}
	return out
}

func (e *errorStats) reset() {
	e.mu.Lock()
	defer e.mu.Unlock()
	clear(e.counts)
}
