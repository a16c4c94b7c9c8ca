package stdx

import (
	"context"
	"time"

	"github.com/cenkalti/backoff/v5"
)

// Retry repeats a call that fails, after pauses that double from First to Longest.
type Retry struct {
	First, Longest time.Duration
	// Jitter is the share by which a pause may be shorter or longer, at random.
	Jitter float64
	// While reports whether to try again after err. failingFor counts from the end of the first call, which may have worked for hours.
	While func(err error, failingFor time.Duration) bool
}

// Do calls op until op succeeds, While returns false or ctx ends. It returns the result of the last call, which names the cause.
func (r Retry) Do(ctx context.Context, op func() error) (last error) {
	var firstEnd time.Time
	try := func() (none struct{}, again error) {
		last = op()
		if firstEnd.IsZero() {
			firstEnd = time.Now()
		}
		if last != nil && r.While(last, time.Since(firstEnd)) {
			again = last
		}
		return none, again
	}
	pauses := &backoff.ExponentialBackOff{InitialInterval: r.First, MaxInterval: r.Longest, Multiplier: 2, RandomizationFactor: r.Jitter}
	_, _ = backoff.Retry(ctx, try, backoff.WithBackOff(pauses), backoff.WithMaxElapsedTime(0))
	return last
}
