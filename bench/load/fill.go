package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync/atomic"
	"time"
)

// loadPipeline is the least depth that Load uses: filling the key space is
// not what is measured.
const loadPipeline = 64

// Fill sets every key 0..Keys-1 once, in shuffled order,
// with values as o asks, and writes one line to out. It uses no rate. The first
// failed command ends it with an error: a key space with holes would
// make the numbers that follow wrong.
func Fill(ctx context.Context, o Options, out io.Writer) (Report, error) {
	if err := o.Validate(); err != nil {
		return Report{}, err
	}
	o = o.WithDefaults()
	o.Rate = 0
	o.Pipeline = max(o.Pipeline, min(loadPipeline, max(1, 4<<20/o.ValueMax)))
	t, err := Dial(ctx, o)
	if err != nil {
		return Report{}, err
	}
	r, err := fill(ctx, o, t)
	if err = errors.Join(err, t.Close()); err != nil {
		return r, err
	}
	_, err = fmt.Fprintf(out, "loaded %d keys of %s in %.1f s, %.0f/s\n",
		o.Keys, sizeRange(o), r.Elapsed.Seconds(), r.Throughput)
	return r, err
}

func sizeRange(o Options) string {
	if o.ValueMin == o.ValueMax {
		return fmt.Sprintf("%d bytes", o.ValueMin)
	}
	return fmt.Sprintf("%d to %d bytes", o.ValueMin, o.ValueMax)
}

func fill(ctx context.Context, o Options, t *Target) (Report, error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	pool, progress := NewPool(o), o.Progress
	o.Clients = int(min(int64(o.Clients), (o.Keys+int64(o.Pipeline)-1)/int64(o.Pipeline)))
	o.Requests, o.Duration, o.Progress = o.Keys, 0, nil
	var next, stored atomic.Int64
	var r Report
	done := make(chan struct{})
	go func() {
		defer close(done)
		r, _ = Loop(ctx, o, func(worker int, rng *rand.Rand) Doer {
			return &loader{mixer: newMixer(o, pool, t.Client(worker), rng), next: &next, stored: &stored, fail: fail}
		})
	}()
	watchLoad(cmp.Or(progress, io.Discard), o.Keys, done, &stored)
	r.Title = "load"
	if err := context.Cause(ctx); err != nil {
		return r, fmt.Errorf("bench: load stopped after %d of %d keys: %w", stored.Load(), o.Keys, err)
	}
	return r, nil
}

// loader sets the keys that no loader has taken yet.
type loader struct {
	*mixer
	next, stored *atomic.Int64 // shared by all loaders
	fail         func(error)   // ends the load
}

func (l *loader) Do(ctx context.Context, n int, b *Batch) {
	end := l.next.Add(int64(n))
	pipe, order := l.client.Pipeline(), NewPermutation(l.o.Keys, 0)
	for i := end - int64(n); i < end; i++ {
		pipe.Set(ctx, string(AppendKey(make([]byte, 0, 64), l.o.KeyPrefix, order.Apply(i))), l.values.Next(), 0)
	}
	if _, err := pipe.Exec(ctx); err != nil {
		l.fail(err)
		return
	}
	b.Done[Writes] = int64(n)
	l.stored.Add(int64(n))
}

// watchLoad prints a line a second until done is closed.
func watchLoad(w io.Writer, keys int64, done <-chan struct{}, stored *atomic.Int64) {
	begin, tick := time.Now(), time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-done:
			return
		case now := <-tick.C:
			n, spent := stored.Load(), now.Sub(begin).Seconds()
			left := spent * float64(keys-n) / float64(max(n, 1))
			fmt.Fprintf(w, "load %5.1f%%  %d of %d keys  %.0f/s  %.0f s left\n",
				100*float64(n)/float64(keys), n, keys, float64(n)/spent, left)
		}
	}
}
