package maintain

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/maintain/bulkload"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/backoff"
	"github.com/rondokv/rondo/internal/stdx"
)

const (
	// minPage is the size of a page at the lowest rates.
	minPage = 8 << 10
	// loadRetry is the pause after the first failure of a load. It doubles with each further failure, up to maxDoublings times.
	loadRetry    = 20 * time.Millisecond
	maxDoublings = 7
)

var errNotServed = errors.New("maintain: the partition is not served")

// LoadStore is the store, as loads use it.
type LoadStore interface {
	Scan(lo, hi []byte, fn func(key, row []byte) bool) error
	SnapshotSlot(object.Slot) object.Snapshot
	Background() (yield func())
	Sync() error
}

// LoadOptions let a Mover load partitions, and send them to other nodes.
type LoadOptions struct {
	Store LoadStore
	// NewTable begins a table that the store can ingest.
	NewTable func() (object.Table, error)
	// AwaitDurable returns when the present batches of a partition are durable.
	AwaitDurable func(partition int) error
	// Counting reports whether the keys of a partition are being counted again.
	Counting func(partition int) bool
	Clock    *hlc.Clock
	Asks     *ask.Exchange
	Logger   *slog.Logger
}

// loadJob loads one partition on a goroutine of its own, one page for each turn that the Mover gives it. It implements bulkload.Target.
type loadJob struct {
	LoadStore
	o         *MoverOptions
	partition int

	turns    chan int // capacity 1: the size of the next page. The Mover closes it
	busy     atomic.Bool
	failures atomic.Int32 // in a row

	loader *bulkload.Loader // nil before an attempt
	slow   int              // how often the time for an answer is doubled
	yield  func()           // of the present page
}

// turn lets the job load a page that fits a rate, unless it is still busy.
func (j *loadJob) turn(rate int64) {
	size := int64(bulkload.MaxPage)
	if rate > 0 {
		size = min(size, max(minPage, rate/int64(time.Second/bucketSpan)))
	}
	if !j.busy.Swap(true) {
		j.turns <- int(size)
	}
}

// healthy reports whether the job has rows under way, which it would lose if another partition took its place. j may be nil.
func (j *loadJob) healthy() bool { return j != nil && j.failures.Load() < maxDoublings }

func (j *loadJob) run(ctx context.Context, wake func()) {
	defer j.endAttempt()
	for size := range j.turns {
		if err := j.page(size); err != nil {
			j.rest(ctx, err)
		} else {
			j.failures.Store(0)
		}
		j.busy.Store(false)
		wake()
	}
}

func (j *loadJob) rest(ctx context.Context, err error) {
	n := j.failures.Add(1)
	if n == maxDoublings {
		j.o.Load.Logger.Warn("cannot load a partition", "partition", j.partition, "error", err, "next", "check this node's disk and the old owners")
	}
	pauses := backoff.Doubling[time.Duration]{First: loadRetry, Longest: loadRetry << maxDoublings}
	_ = stdx.Sleep(ctx, pauses.Doubled(int(n)-1))
}

func (j *loadJob) endAttempt() {
	if j.loader != nil {
		j.loader.Close()
		j.loader = nil
	}
}

// page loads the next page.
func (j *loadJob) page(size int) error {
	if j.loader == nil {
		loader, err := bulkload.Begin(j, j.o.Self, bulkload.DefaultLimits())
		if err != nil {
			return err
		}
		j.loader = loader
	}
	if j.Counting() { // each further table would restart the count
		time.Sleep(loadRetry)
		return nil
	}
	answer, err := j.ask(j.loader.Question(size))
	var fatal error
	if err == nil {
		j.yield = j.Background() // a new turn, because the wait for the answer was no work
		fatal = j.loader.Take(answer)
	} else {
		fatal = j.loader.Unanswered()
	}
	if fatal != nil || j.loader.Done() {
		j.endAttempt()
	}
	return errors.Join(err, fatal)
}

// ask waits longer after each timeout, since the size of the answer and the speed of the link are unknown.
func (j *loadJob) ask(source object.NodeID, q bulkload.Question) ([]byte, error) {
	began, timeout := time.Now(), ask.Timeout<<j.slow
	answer, err := j.o.Load.Asks.Ask(source, ask.Load, q.Append(nil), timeout)
	switch took := time.Since(began); {
	case took >= timeout:
		j.slow = min(j.slow+1, maxDoublings)
	case err == nil && took < timeout/4:
		j.slow = max(j.slow-1, 0)
	}
	return answer, err
}

func (j *loadJob) Step(fn func(*dynamo.Loading, timing.Time) error) error {
	err := errNotServed
	j.o.Node.Lock(j.partition, func(p Partition) {
		p.Step(func(now timing.Time) { err = fn(&p.Core().Load, now) })
	})
	return err
}

func (j *loadJob) Observe(source object.HLC) error {
	if err := j.o.Load.Clock.Observe(source); err != nil {
		return err
	}
	return j.o.Load.Clock.MakeRoom(hlc.Margin)
}

func (j *loadJob) NewTable() (object.Table, error) { return j.o.Load.NewTable() }
func (j *loadJob) Counting() bool                  { return j.o.Load.Counting(j.partition) }
func (j *loadJob) Alive(id object.NodeID) bool     { return j.o.Node.Reachable(id) }
func (j *loadJob) Random() uint64                  { return rand.Uint64() }
func (j *loadJob) Yield()                          { j.yield() }
