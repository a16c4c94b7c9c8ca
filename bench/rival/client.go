package rival

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/internal/stdx"
)

const (
	slowAttempt = 10 * time.Second // the timeout of a request outside the failure tests
	retryPause  = 20 * time.Millisecond
	retryLimit  = time.Minute
)

// request adapts a function to load.Doer.
type request func(context.Context) error

func (r request) Do(ctx context.Context, _ int, b *load.Batch) {
	err := r(ctx)
	if err != nil {
		b.Errs = append(b.Errs, err)
		return
	}
	b.Done[load.Writes]++ // only the sum of reads and writes is reported
}

// drive sends r for the Duration or the Requests of o, at its Rate. All clients take part, unless o sets their number.
func drive(ctx context.Context, o load.Options, r request) load.Report {
	o.Clients, o.Pipeline = cmp.Or(o.Clients, Clients), 1
	report, _ := load.Loop(ctx, o, func(int, *rand.Rand) load.Doer { return r })
	return report
}

// forEach calls op once for each number below count, at a rate unless that is 0. It stops at the first error.
func forEach(ctx context.Context, count int64, rate float64, op operation) error {
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	var next atomic.Int64
	drive(ctx, load.Options{Requests: count, Rate: rate}, func(ctx context.Context) error {
		err := op(ctx, next.Add(1)-1)
		if err != nil {
			abort(err)
		}
		return err
	})
	return context.Cause(ctx)
}

func attempt(ctx context.Context, timeout time.Duration, r request) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return r(ctx)
}

// retry repeats r until it succeeds, for up to retryLimit. The timeout applies to each attempt.
func retry(ctx context.Context, timeout time.Duration, r request) error {
	began := time.Now()
	for {
		err := attempt(ctx, timeout, r)
		if err == nil {
			return nil
		}
		if time.Since(began) > retryLimit {
			return fmt.Errorf("no success in %s: %w", retryLimit, err)
		}
		if err := stdx.Sleep(ctx, retryPause); err != nil {
			return err
		}
	}
}
