package backup

import (
	"context"

	"golang.org/x/time/rate"
)

// Limiter keeps the reads of a backup to a rate. It starts without credit, and saves up at most 1 MiB while nothing is read.
// The zero Limiter is ready, and is safe for concurrent use.
type Limiter struct{ bucket rate.Limiter }

// Wait returns when n more bytes keep to the rate, which may change between calls; 0 is no limit. REQUIRES: n is at most 1 MiB.
func (l *Limiter) Wait(ctx context.Context, n int, bytesPerSecond int64) error {
	if bytesPerSecond <= 0 {
		return ctx.Err()
	}
	l.bucket.SetLimit(rate.Limit(bytesPerSecond))
	l.bucket.SetBurst(chunk)
	return l.bucket.WaitN(ctx, n)
}
