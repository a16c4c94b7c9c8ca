package stdx

import (
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestRetryCountsFromTheFirstFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		retry := Retry{First: time.Second, Longest: 3 * time.Second}
		retry.While = func(_ error, failingFor time.Duration) bool { return failingFor < 7*time.Second }
		var calls []float64
		failure := time.Now().Add(time.Hour)
		err := retry.Do(t.Context(), func() error {
			time.Sleep(time.Until(failure))
			calls = append(calls, time.Since(failure).Seconds())
			return io.EOF
		})
		if want := []float64{0, 1, 3, 6, 9}; !errors.Is(err, io.EOF) || !slices.Equal(calls, want) {
			t.Errorf("%v after calls at %v s; want them at %v s", err, calls, want)
		}

		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		began := time.Now()
		err = retry.Do(ctx, func() error { return io.EOF })
		if !errors.Is(err, io.EOF) || time.Since(began) != 2*time.Second {
			t.Errorf("with a deadline: %v after %v", err, time.Since(began))
		}
	})
}
