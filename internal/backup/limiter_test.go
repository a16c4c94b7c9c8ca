package backup

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLimiterFollowsTheRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l Limiter
		for _, step := range []struct {
			rate int64
			want time.Duration
		}{{0, 0}, {chunk, time.Second}, {chunk / 4, 4 * time.Second}, {0, 0}, {2 * chunk, time.Second / 2}} {
			began := time.Now()
			err := l.Wait(t.Context(), chunk, step.rate)
			if took := time.Since(began); err != nil || took != step.want {
				t.Errorf("%+v: took %v on the test's clock: %v", step, took, err)
			}
		}
	})
}
