package stdx

import (
	"context"
	"errors"
	"sync/atomic"
	"time"
)

// Detach gives up on calls that cannot be cancelled, such as a system call on a hanging mount.
//
// The call runs in a goroutine of its own, and may continue after its caller has returned. So it must share no buffer with the caller.
// Each such call keeps a thread, and a Gate limits their number.

// ErrHangs reports a call that took too long, or that a Gate has refused.
var ErrHangs = errors.New("the file system does not answer: check its mount")

// grace lets a healthy call notice the end of its context, and clean up.
const grace = 250 * time.Millisecond

// DetachGate refuses calls while too many abandoned calls still hang. A nil Gate refuses none.
type DetachGate struct {
	Spare int32 // how many calls may hang before the next call is refused

	hanging atomic.Int32
}

// DetachValue returns the result of call. If ctx ends first, it returns the cause of that shortly afterwards.
func DetachValue[T any](ctx context.Context, g *DetachGate, call func() (T, error)) (T, error) {
	var none, value T
	var err error
	if g == nil {
		g = new(DetachGate)
	}
	if g.hanging.Load() > g.Spare {
		return none, ErrHangs
	}
	var decided atomic.Bool // by the end of the call, or by giving up
	done := make(chan struct{})
	go func() {
		defer close(done)
		if value, err = call(); decided.Swap(true) {
			g.hanging.Add(-1)
		}
	}()
	select {
	case <-done:
		return value, err
	case <-ctx.Done():
	}
	select {
	case <-done:
	case <-time.After(grace):
	}
	if decided.Swap(true) {
		return value, err
	}
	g.hanging.Add(1)
	if cause := context.Cause(ctx); !errors.Is(cause, context.DeadlineExceeded) {
		return none, cause
	}
	return none, lateError{}
}

// lateError is both ErrHangs and context.DeadlineExceeded.
type lateError struct{}

func (lateError) Error() string   { return ErrHangs.Error() }
func (lateError) Unwrap() []error { return []error{ErrHangs, context.DeadlineExceeded} }

// Detach is Get for a call without a value.
func Detach(ctx context.Context, g *DetachGate, call func() error) error {
	_, err := DetachValue(ctx, g, func() (struct{}, error) { return struct{}{}, call() })
	return err
}

// DetachWithin is Get with a time limit in place of a context.
func DetachWithin[T any](limit time.Duration, g *DetachGate, call func() (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	return DetachValue(ctx, g, call)
}
