package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/internal/stdx"
)

// Run drives the mix of SET and GET that o describes and writes the final
// table to out. With o.LoadFirst every key is set once before. Cancelling ctx
// ends the run early; the report then covers what was done and the error is
// nil unless nothing was.
func Run(ctx context.Context, o Options, out io.Writer) (Report, error) {
	if err := o.Validate(); err != nil {
		return Report{}, err
	}
	o = o.WithDefaults()
	if o.LoadFirst {
		if _, err := Fill(ctx, o, out); err != nil {
			return Report{}, err
		}
	}
	t, err := Dial(ctx, o)
	if err != nil {
		return Report{}, err
	}
	r, err := Drive(ctx, o, t)
	if err = errors.Join(err, t.Close()); err != nil {
		return r, err
	}
	return r, r.Write(out)
}

// Drive runs the mix of SET and GET to the end of the run and reports.
func Drive(ctx context.Context, o Options, t *Target) (Report, error) {
	pool := NewPool(o)
	r, _ := Loop(ctx, o, func(worker int, rng *rand.Rand) Doer { return newMixer(o, pool, t.Client(worker), rng) })
	r.Title = fmt.Sprintf("%d clients, pipeline %d, %.0f%% GET, %d %s keys", o.Clients, o.Pipeline, o.ReadRatio*100, o.Keys, o.Distribution)
	if r.All.Count == 0 {
		return r, fmt.Errorf("bench: no command was answered, errors: %s", ErrorList(r.Errors))
	}
	return r, nil
}

// Doer does what one worker sends. One goroutine uses it.
type Doer interface {
	// Do sends n commands together, waits for the replies, and counts them in b. Its latency is measured by the caller.
	Do(ctx context.Context, n int, b *Batch)
}

// Loop lets o.Clients workers do what is due until the run is over. It returns a report without a title, and all latencies.
func Loop(ctx context.Context, o Options, newDoer func(worker int, rng *rand.Rand) Doer) (Report, *hdrhistogram.Histogram) {
	runCtx := ctx
	if o.Duration > 0 {
		var stop context.CancelFunc
		runCtx, stop = context.WithTimeout(ctx, o.Duration)
		defer stop()
	}
	rec := newRecorder(o.Clients)
	workers := make([]*worker, o.Clients)
	for i := range workers {
		rng := workerRNG(o, i)
		workers[i] = &worker{doer: newDoer(i, rng), shard: rec.shard(i), rng: rng}
	}

	begin := time.Now()
	sched := newSchedule(o)
	var wg sync.WaitGroup
	for _, w := range workers {
		wg.Go(func() { w.run(ctx, runCtx, sched) })
	}
	if o.Rate > 0 {
		wg.Go(func() { sched.dispatch(runCtx, begin) })
	}
	done := make(chan struct{})
	go func() { wg.Wait(); close(done) }()
	total := newTally()
	seconds := watch(o.Progress, done, begin, rec, total)

	elapsed := time.Since(begin)
	rec.drain(total)
	r := newReport("", o, total, elapsed)
	r.Seconds, r.Unsent = seconds, sched.unsent(min(elapsed, cmp.Or(o.Duration, elapsed)))
	return r, total.all()
}

// workerRNG makes the choices of one worker.
func workerRNG(o Options, worker int) *rand.Rand {
	return rand.New(rand.NewPCG(o.Seed, uint64(worker)+1))
}

// worker is one connection's loop.
type worker struct {
	doer  Doer
	shard *shard
	rng   *rand.Rand
	batch Batch
}

// run sends pipelines until runCtx ends or the schedule is used up. What is
// under way when runCtx ends is awaited; only callCtx cuts it short.
func (w *worker) run(callCtx, runCtx context.Context, sched *schedule) {
	for {
		n, from, ok := sched.next(runCtx)
		if !ok {
			return
		}
		w.batch = Batch{Errs: w.batch.Errs[:0]}
		w.doer.Do(callCtx, n, &w.batch)
		w.batch.latency = time.Since(from)
		if callCtx.Err() != nil {
			return // the failures of a cancelled call are not the server's
		}
		w.shard.record(&w.batch)
		if len(w.batch.Errs) > 0 {
			w.backOff(runCtx)
		}
	}
}

// backOff keeps a server that is gone from costing a core of dialling.
func (w *worker) backOff(ctx context.Context) {
	_ = stdx.Sleep(ctx, time.Duration(1+w.rng.IntN(10))*time.Millisecond)
}

// mixer sends SETs and GETs.
type mixer struct {
	o      Options
	client redis.UniversalClient
	rng    *rand.Rand
	keys   Chooser
	values *Values
}

func newMixer(o Options, pool []byte, c redis.UniversalClient, rng *rand.Rand) *mixer {
	return &mixer{o: o, client: c, rng: rng, keys: NewChooser(o, rng), values: NewValues(o, pool, rng)}
}

func (m *mixer) Do(ctx context.Context, n int, b *Batch) {
	if n == 1 {
		b.count(m.command(ctx, m.client))
		return
	}
	pipe := m.client.Pipeline()
	cmds := make([]redis.Cmder, n)
	for i := range cmds {
		cmds[i] = m.command(ctx, pipe)
	}
	_, _ = pipe.Exec(ctx) // each command carries its own error
	for _, c := range cmds {
		b.count(c)
	}
}

func (m *mixer) command(ctx context.Context, c redis.Cmdable) redis.Cmder {
	key := string(AppendKey(make([]byte, 0, 64), m.o.KeyPrefix, m.keys.Next()))
	if m.o.ReadRatio > 0 && m.rng.Float64() < m.o.ReadRatio {
		return c.Get(ctx, key)
	}
	return c.Set(ctx, key, m.values.Next(), 0)
}

// count adds the reply to a GET or SET.
func (b *Batch) count(c redis.Cmder) {
	k := Writes
	if _, get := c.(*redis.StringCmd); get {
		k = Reads
	}
	switch err := c.Err(); {
	case err == nil:
		b.Done[k]++
	case errors.Is(err, redis.Nil):
		b.Done[k]++
		b.Misses++
	default:
		b.Errs = append(b.Errs, err)
	}
}
