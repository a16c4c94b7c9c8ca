package evict

import (
	"math"
	"time"
)

const (
	// wakePart: the next pass begins at once when the data exceeds the limit by 1/wakePart.
	wakePart = 256
	// throttlePart: writes wait while the data exceeds the limit and the backlog by 1/throttlePart of the limit.
	throttlePart = 64
	// maxThrottle is how long a write waits for eviction at most.
	maxThrottle = 200 * time.Millisecond
	// maxBehind is after how long an excess that holds writers up becomes a backlog.
	maxBehind = 2 * maxThrottle
)

// allowance is how much data there may be before writers wait.
//
// An excess that cannot be evicted at once is a backlog. It comes from a lower limit, a huge value, or rows from other nodes. Writers do not wait
// for the backlog, but may refill only half of what is evicted until it is gone.
type allowance struct {
	limit    int64 // 0: none
	backlog  int64
	withinAt time.Time // when the data was last within the allowance
}

// follow adapts the allowance to the present limit and size of the data.
func (a *allowance) follow(limit, bytes int64, now time.Time) {
	excess := max(0, bytes-limit)
	switch {
	case a.limit == 0:
		a.backlog = excess
	case limit < a.limit:
		a.backlog += min(a.limit-limit, excess)
	}
	a.limit, a.backlog = limit, min(a.backlog, excess)
	if bytes > a.bytes() && now.Sub(a.withinAt) >= maxBehind {
		a.backlog = excess - limit/throttlePart
	}
	if bytes <= a.bytes() {
		a.withinAt = now
	}
}

// evicted records that this node has evicted some bytes.
func (a *allowance) evicted(bytes int64) { a.backlog = max(0, a.backlog-bytes/2) }

// bytes returns the size of the data above which writers wait.
func (a *allowance) bytes() int64 { return a.above(throttlePart) }

// above returns the limit and the backlog, plus the fraction 1/part of the limit.
func (a *allowance) above(part int64) int64 { return above(a.limit, part) + a.backlog }

// above returns a limit plus the fraction 1/part of it.
func above(limit, part int64) int64 { return limit + min(limit/part, math.MaxInt64-limit) }
