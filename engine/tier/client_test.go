package tier

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
)

func TestTransferEndsWithItsCallerOrAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBreaker(t.Context(), slog.New(slog.DiscardHandler))
		caller, stop := context.WithCancel(t.Context())
		first, cancelFirst := b.contextUntil(caller)
		defer cancelFirst()
		second, cancelSecond := b.contextUntil(t.Context())
		defer cancelSecond()
		stop()
		synctest.Wait()
		if first.Err() == nil || second.Err() != nil {
			t.Fatalf("only the first transfer should have ended: %v, %v", first.Err(), second.Err())
		}
		b.report(errTimeout)
		if cause := context.Cause(second); !errors.Is(cause, ErrUnreachable) {
			t.Fatalf("the outage ended the transfer with %v", cause)
		}
	})
}
