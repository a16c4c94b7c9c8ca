package backup

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/internal/stdx/sleep"
	"github.com/rondokv/rondo/internal/tier"
)

const (
	firstPatience = 2 * time.Second
	laterPatience = time.Minute
)

// retrier repeats the transfers of one backup or restore while the storage tier is unreachable. It gives up quickly until a transfer has
// succeeded, because no work is lost then.
type retrier struct{ succeeded atomic.Bool }

func (r *retrier) do(ctx context.Context, transfer func() error) error {
	err := transfer()
	failed := time.Now()
	for wait := 150 * time.Millisecond; errors.Is(err, tier.ErrUnreachable) && time.Since(failed) < r.patience(); wait = min(2*wait, 3*time.Second) {
		if sleep.For(ctx, wait) != nil {
			return err
		}
		err = transfer()
	}
	if err == nil {
		r.succeeded.Store(true)
	}
	return err
}

func (r *retrier) patience() time.Duration {
	if r.succeeded.Load() {
		return laterPatience
	}
	return firstPatience
}
