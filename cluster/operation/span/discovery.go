package span

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
)

// discovery decides which loads of an attempt wait for a primary. Any other load is guessed: its keys and elements are shown as absent, and
// the evaluation goes on to find more. That evaluation does not count, and one round trip then fetches all that it has found.
type discovery struct {
	enabled bool
	runs    int // how many evaluations have guessed

	// Of the running evaluation:
	waits, guesses int
}

const (
	// freeRuns is how many evaluations guess from their first new key on. Each later evaluation first waits for four times as many loads as
	// the one before. So a chain of n keys, of which each names the next, takes log n evaluations.
	freeRuns = 3
	// An evaluation may guess leastGuesses times, and once more for so many lent bytes: real names come from data or arguments, but a loop
	// on absent keys makes names without end.
	leastGuesses, bytesPerGuess = 1024, 4
	// maxKeysWithEnds is up to how many keys the first round trip asks for the ends of lists.
	maxKeysWithEnds = 64
)

func (d *discovery) beginEvaluation() {
	if d.guesses > 0 {
		d.runs++
	}
	d.waits, d.guesses = 0, 0
}

// guess reports whether a want that its loan, which may be nil, does not serve is guessed. void says that the evaluation does not count anyway.
func (d *discovery) guess(w *want, l *loan, void bool) bool {
	waits := 1 << min(2*max(d.runs+1-freeRuns, 0), 30)
	if l == nil || void {
		waits-- // otherwise one round trip may save the evaluation
	}
	// A draft that holds a wrong range would ask for ever more of its key.
	ranged := l != nil && (l.sampled || w.sampled || slices.ContainsFunc(w.elements, func(e object.ElementRef) bool { return e.Run != nil }))
	if !d.enabled || ranged || w.text && l != nil || d.waits < waits && d.guesses == 0 {
		d.waits++
		return false
	}
	d.guesses++
	return true
}

// exhausted reports whether the running evaluation must end, and fetch the keys that it has found.
func (d *discovery) exhausted(lentBytes int) bool {
	return d.guesses >= leastGuesses+lentBytes/bytesPerGuess
}

// mayBeOfGuess reports whether keys or elements that the operation does not need could have caused an error.
func mayBeOfGuess(err error) bool {
	if limit, ok := errors.AsType[*LimitError](err); ok {
		return limit.Limit != LimitTime
	}
	_, unavailable := errors.AsType[*quorum.UnavailableError](err)
	_, level := errors.AsType[*request.KeyLevelError](err)
	_, remote := errors.AsType[*request.RemoteError](err)
	return unavailable || level || remote || errors.Is(err, request.ErrTooLarge) || errors.Is(err, object.ErrMemory) || errors.Is(err, object.ErrUnreachable)
}

// listEnds returns the encoded references to n elements at each end of a list. A key of another type has no elements there.
func listEnds(n int) []byte {
	run := object.Run{From: []byte{object.SubListElement}, To: []byte{object.SubListElement + 1}, Most: n}
	refs := object.AppendRef(nil, &object.ElementRef{Run: &run})
	run.Last = true
	return object.AppendRef(refs, &object.ElementRef{Run: &run})
}
