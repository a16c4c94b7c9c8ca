package stdx

import (
	"context"
	"time"
)

// Sleep waits for d. If ctx ends first, it returns the error of ctx.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// UntilTick returns the time until the wall clock's next multiple of period. Polls that wait in this way wake the process together, and a
// wake-up costs far more than most polls. All nodes tick at the same time, so ticks do not suit work that delays requests.
func UntilTick(period time.Duration) time.Duration {
	return period - time.Duration(uint64(time.Now().UnixNano())%uint64(period))
}

// Tick is time.After for UntilTick.
func Tick(period time.Duration) <-chan time.Time { return time.After(UntilTick(period)) }
