package view

import (
	"context"
	"math/bits"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/internal/stdx"
)

// A Ticker runs the timers of all partitions of a node on one goroutine, and notices when the process has stood still.
//
// A Latch is the timer of one operation, which waits for several events until its deadline.

const (
	// MinTickInterval is the shortest time between two ticks.
	MinTickInterval = 4 * time.Millisecond
	// maxInterval is the longest time between two ticks. A standstill shows only in a tick that is late.
	maxInterval = 100 * time.Millisecond
)

// Ticker gives the partitions their ticks. It looks only at partitions that have a timer, and rests until a tick is
// needed. So its cost follows the node's work, and not the number of partitions.
//
// No need is lost. Other goroutines first change their state, and then call Need. A tick first begins a rest, and then looks at that state.
type Ticker struct {
	Standstill Standstill

	view  *View
	dueAt func(partition int) timing.Time
	armed []atomic.Uint64 // a bit for each partition that may have a timer
	// earliest has a timing.Time for each word of armed. None of its partitions is due before; 0: none is armed.
	earliest []atomic.Int64
	// notBefore is the same for each partition. Most timers are far away, and dueAt would load a cold cache line for each of them.
	notBefore []atomic.Int64

	restsUntil atomic.Int64 // a timing.Time; 0: the next tick comes as early as it can. Written with mu held

	mu    sync.Mutex
	timer *time.Timer
	last  timing.Time // when the latest tick began
}

// NewTicker returns a ticker. dueAt returns when a partition needs its next tick, or 0 for never. It must not wait.
func NewTicker(v *View, partitions int, dueAt func(partition int) timing.Time) *Ticker {
	words := (partitions + 63) / 64
	return &Ticker{
		view: v, dueAt: dueAt, timer: time.NewTimer(MinTickInterval),
		armed: make([]atomic.Uint64, words), earliest: make([]atomic.Int64, words), notBefore: make([]atomic.Int64, partitions),
	}
}

// Arm must be called after the timer of a partition was set, or moved to an earlier time.
func (t *Ticker) Arm(partition int, at timing.Time) {
	if at == 0 {
		return
	}
	if word, bit := &t.armed[partition/64], uint64(1)<<(partition%64); word.Load()&bit == 0 {
		word.Or(bit)
	}
	lower(&t.notBefore[partition], at)
	lower(&t.earliest[partition/64], at)
	t.Need(at)
}

// lower sets a time that is later than at, or 0, to at.
func lower(limit *atomic.Int64, at timing.Time) {
	for {
		old := limit.Load()
		if old != 0 && old <= int64(at) || limit.CompareAndSwap(old, int64(at)) {
			return
		}
	}
}

// Need asks for a tick at a time, or as soon after it as MinInterval allows.
func (t *Ticker) Need(at timing.Time) {
	if int64(at) < t.restsUntil.Load() {
		t.shortenRest(at)
	}
}

func (t *Ticker) shortenRest(at timing.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if int64(at) >= t.restsUntil.Load() {
		return
	}
	if earliest := t.last + timing.Time(MinTickInterval); at <= earliest {
		at = earliest
		t.restsUntil.Store(0)
	} else {
		t.restsUntil.Store(int64(at))
	}
	t.timer.Reset(time.Duration(at - t.view.Time()))
}

func (t *Ticker) beginRest(now timing.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.last = now
	rest := max(stdx.UntilTick(maxInterval), MinTickInterval)
	t.restsUntil.Store(int64(now) + int64(rest))
	t.timer.Reset(rest)
}

// Run calls tick until ctx ends, except while the node is standalone. tick must not wait for a partition or for the disk, because all
// deadlines of the node depend on it. It must call EachDue.
func (t *Ticker) Run(ctx context.Context, tick func(now timing.Time)) {
	defer t.timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.timer.C:
		}
		if t.view.Alone() {
			t.Standstill.ticked.Store(0)
			if !t.view.AwaitPeers(ctx) {
				return
			}
		}
		now := t.view.Time()
		t.beginRest(now)
		t.Standstill.Check(now)
		t.Standstill.ticked.Store(int64(now))
		tick(now)
	}
}

// EachDue calls step with each partition whose timer is due, and schedules the next tick.
func (t *Ticker) EachDue(now timing.Time, step func(partition int)) {
	for i := range t.armed {
		if at := timing.Time(t.earliest[i].Load()); at > now {
			t.Need(at)
			continue
		}
		t.earliest[i].Store(0)
		for word := t.armed[i].Load(); word != 0; word &= word - 1 {
			bit := bits.TrailingZeros64(word)
			partition := i*64 + bit
			if at := timing.Time(t.notBefore[partition].Load()); at > now {
				t.Arm(partition, at)
				continue
			}
			t.notBefore[partition].Store(0)
			switch at := t.dueAt(partition); {
			case at == 0:
				t.armed[i].And(^(uint64(1) << bit))
			case at <= now:
				step(partition)
			}
			t.Arm(partition, t.dueAt(partition)) // also for a timer that was set just before the bit was cleared
		}
	}
}
