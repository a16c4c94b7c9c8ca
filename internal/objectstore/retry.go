package objectstore

import (
	"context"
	"errors"
	"time"

	"github.com/rondokv/rondo/internal/stdx/sleep"
)

// TransientError is a failure that may pass, such as a lost connection.
type TransientError struct{ Cause error }

func (e TransientError) Error() string { return e.Cause.Error() }

// Patience is how long an operation is retried after its first transient failure.
const Patience = time.Minute

// Retry calls op until it succeeds or fails for good.
func Retry(ctx context.Context, op func() error) error { return RetryFor(ctx, Patience, op) }

// RetryFor is Retry with another patience. If ctx expires meanwhile, the error is the last failure before that, which names the cause.
func RetryFor(ctx context.Context, limit time.Duration, op func() error) error {
	err := op()
	first := time.Now()
	for wait := 100 * time.Millisecond; IsTransient(err) && time.Since(first) < limit; wait = min(2*wait, 3*time.Second) {
		if sleep.For(ctx, wait) != nil {
			break
		}
		next := op()
		if IsTransient(next) && ctx.Err() != nil {
			break
		}
		err = next
	}
	return err
}

// IsTransient reports whether err is a TransientError.
func IsTransient(err error) bool { return errors.As(err, new(TransientError)) }
