package maintain

import (
	"sync"
	"time"
)

// Bandwidth limits the bytes that a node's moves, repairs and hints transfer together. Each of the three may use the whole rate while the
// others are idle, and gets about a third while they are busy. Its methods may be called concurrently, and do not block.
type Bandwidth struct {
	mu     sync.Mutex
	rate   int64
	latest time.Time // a limiter that is given an earlier time would count the time since then twice
	total  bucket
	thirds [transferKinds]bucket
}

// transferKind is a user of a Bandwidth.
type transferKind int

const (
	forMoves transferKind = iota
	forRepairs
	forHints
	transferKinds
)

// overdraft is how far the total may be in debt when a kind of transfer claims its third. Without it, the kind that wakes first at the end
// of a debt would get all. It is longer than the pause after which a partition asks again for its hints.
const overdraft = 150 * time.Millisecond

// NewBandwidth returns a limit in bytes a second; 0 is no limit.
func NewBandwidth(rate int64) *Bandwidth {
	b := new(Bandwidth)
	b.setRate(time.Now(), rate)
	return b
}

// MaySendHints implements local.HintPacer.
func (b *Bandwidth) MaySendHints() bool { return b.wait(time.Now(), forHints) == 0 }

// SentHints implements local.HintPacer.
func (b *Bandwidth) SentHints(bytes int) { b.take(time.Now(), forHints, uint64(bytes)) }

func (b *Bandwidth) setRate(now time.Time, rate int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.rate, now = rate, b.advanceLocked(now)
	b.total.setRate(now, rate)
	for i := range b.thirds {
		b.thirds[i].setRate(now, (rate+int64(transferKinds)-1)/int64(transferKinds))
	}
}

func (b *Bandwidth) currentRate() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.rate
}

// wait returns how long a kind of transfer must wait before its next piece.
func (b *Bandwidth) wait(now time.Time, kind transferKind) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	now = b.advanceLocked(now)
	total := b.total.wait(now)
	return min(total, max(total-overdraft, b.thirds[kind].wait(now)))
}

// take counts a piece that has moved. Bytes beyond the kind's third were spare, so they are no debt of that kind.
func (b *Bandwidth) take(now time.Time, kind transferKind, bytes uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now = b.advanceLocked(now)
	b.total.take(now, bytes)
	if third := &b.thirds[kind]; third.wait(now) == 0 {
		third.take(now, bytes)
	}
}

// advanceLocked returns the latest time that any caller has given.
func (b *Bandwidth) advanceLocked(now time.Time) time.Time {
	if now.After(b.latest) {
		b.latest = now
	}
	return b.latest
}
