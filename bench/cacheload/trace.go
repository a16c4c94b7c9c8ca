package cacheload

import (
	"math/rand/v2"
	"slices"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/bench/zipf"
)

// Exponent is that of Zipf's law, by which keys are read.
const Exponent = 0.9

// Trace describes the reads of an application. Keys are numbers below 2*Keys.
type Trace struct {
	Keys int64 // size of the working set
	// Shift replaces every second key of the working set between History and Requests, as a new release of the application does.
	// Without a shift, a cache that never evicts its old keys has as many hits as LRU.
	Shift bool
}

// The streams of random numbers.
const (
	historyStream = iota
	requestStream
)

const seed = 1

func (t Trace) ranks(stream uint64) *zipf.Ranks {
	return zipf.New(t.Keys, Exponent, rand.New(rand.NewPCG(seed, stream)))
}

// names scatters the ranks, so that popular keys are not neighbours on disk.
func (t Trace) names() load.Permutation { return load.NewPermutation(2*t.Keys, seed) }

// History returns the keys that an exact LRU cache of n keys holds after a long time, the least recently used key first.
// If the working set has at most n keys, History returns them all.
func (t Trace) History(n int64) []int64 {
	keys, names := make([]int64, 0, min(n, t.Keys)), t.names()
	if n >= t.Keys {
		for rank := range t.Keys {
			keys = append(keys, names.Apply(rank))
		}
	}
	// Reads are independent, so they can be drawn backwards in time.
	ranks, seen := t.ranks(historyStream), make([]bool, t.Keys)
	for len(keys) < cap(keys) {
		if rank := ranks.Next(); !seen[rank] {
			seen[rank] = true
			keys = append(keys, names.Apply(rank))
		}
	}
	slices.Reverse(keys)
	return keys
}

// Requests returns the first n keys that are read after the history.
func (t Trace) Requests(n int64) []int64 {
	keys, ranks, names := make([]int64, n), t.ranks(requestStream), t.names()
	for i := range keys {
		rank := ranks.Next()
		if t.Shift && rank%2 == 1 {
			rank += t.Keys
		}
		keys[i] = names.Apply(rank)
	}
	return keys
}
