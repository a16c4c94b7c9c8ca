package evict

import (
	"math"
	"slices"
	"time"

	"github.com/rondokv/rondo/internal/backoff"
)

const (
	// otherSamples keys of other primaries are sampled once in each yieldPeriod.
	otherSamples = 8 * runKeys
	// A node yields for yieldPeriod without progress, or until its data has grown by 1/yieldGrowth.
	yieldPeriod = time.Second
	yieldGrowth = 16
	// smallExcess: an excess of at most 1/smallExcess of the data is the usual lag of eviction.
	smallExcess = 64
	// After yielding in vain, a node does not yield for a pause, which doubles each time.
	leastYieldPause = 100 * time.Millisecond
	mostYieldPause  = time.Minute
)

// yielder decides whether a node leaves its share of the excess to other primaries, because they have much better victims. With hash tags, one
// primary may have all idle keys. The other primaries would otherwise evict keys that are in use.
type yielder struct {
	policy    Policy
	cutoff    int64 // victims of a lower rank are worse than many keys of other primaries
	sampledAt time.Time

	askedAt    time.Time
	progressAt time.Time
	last, mark int64 // the size of the data at these two times
	pause      time.Duration
	pauseEnd   time.Time
}

// cutoff returns the rank below which the node's victims should wait for other primaries.
func (e *Evictor) cutoff(policy Policy, samples int) int64 {
	y, now := &e.own.yielder, time.Now()
	if e.own.share >= 1 || samples <= 2 || policy == AllKeysRandom || policy == VolatileRandom {
		return math.MinInt64
	}
	if y.policy == policy && now.Sub(y.sampledAt) < yieldPeriod {
		return y.cutoff
	}
	y.policy, y.sampledAt, y.cutoff = policy, now, math.MinInt64
	others, rank := &e.others, e.ranking(policy)
	others.expiringNames.Store(e.own.expiringNames.Load())
	others.lastingNames.Store(e.own.lastingNames.Load())
	defer others.fitNames(&parsedLimit{}) // so that a change of the policy frees the books
	if others.fill(); others.eligible(policy).keys == 0 {
		return y.cutoff
	}
	var ranks []int64
	for draws := otherSamples; draws > 0 && len(ranks) < otherSamples; draws-- {
		if others.draw(policy, func(key []byte, expires int64) { ranks = append(ranks, rank(key, expires)) }) != nil {
			return y.cutoff // rows that are unreadable here must not stop eviction
		}
	}
	if slices.Sort(ranks); len(ranks) > 0 {
		// Victims are usually in the best 1/samples of all keys. Twice that share, and at least two fifths, leaves room for chance.
		y.cutoff = ranks[len(ranks)-1-2*len(ranks)/min(samples, 5)]
	}
	return y.cutoff
}

// yields reports whether the node may go on waiting. Other primaries evict only when they exceed their own limits, which may never happen.
func (y *yielder) yields(now time.Time, bytes, excess int64) bool {
	if now.Sub(y.askedAt) > yieldPeriod || bytes < y.mark || bytes != y.last && excess <= bytes/smallExcess {
		y.progressAt, y.mark = now, bytes
	}
	y.askedAt, y.last = now, bytes
	if now.Before(y.pauseEnd) {
		y.progressAt, y.mark = now, bytes
		return false
	}
	if now.Sub(y.progressAt) < yieldPeriod && bytes-y.mark <= y.mark/yieldGrowth {
		return true
	}
	if now.Sub(y.pauseEnd) > mostYieldPause {
		y.pause = 0
	}
	y.pause = backoff.Doubling[time.Duration]{First: leastYieldPause, Longest: mostYieldPause}.Next(y.pause)
	y.pauseEnd = now.Add(y.pause)
	return false
}
