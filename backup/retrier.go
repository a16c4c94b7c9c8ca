package backup

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/engine/tier"
	"github.com/rondokv/rondo/internal/stdx"
)

const (
	firstPatience = 2 * time.Second
	laterPatience = time.Minute
)

// retrier repeats the transfers of one backup or restore while the storage tier is unreachable. It gives up quickly until a transfer has
// succeeded, because no work is lost then.
type retrier struct{ succeeded atomic.Bool }

func (r *retrier) do(ctx context.Context, transfer func() error) error {
	again := func(err error, failingFor time.Duration) bool {
		return errors.Is(err, tier.ErrUnreachable) && failingFor < r.patience()
	}
	err := stdx.Retry{First: 150 * time.Millisecond, Longest: 3 * time.Second, While: again}.Do(ctx, transfer)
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
