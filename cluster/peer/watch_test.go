package peer

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestSpareTimersReplaceOneThatIsLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var checks atomic.Int32
		w := &watch{clock: func() time.Duration { return time.Since(began) }, tick: time.Second, check: func(_, _ time.Duration) { checks.Add(1) }}
		want := func(when string, after time.Duration, n int32) {
			t.Helper()
			time.Sleep(after)
			synctest.Wait()
			if got := checks.Swap(0); got != n {
				t.Errorf("%s: %d checks in %v, want %d", when, got, after, n)
			}
		}
		w.start()
		want("without load", 10*time.Second, 10)
		w.timers[0].Stop()
		want("with a timer that does not run", 4*time.Second, 2)
		w.stop()
		want("after the stop", time.Minute, 0)
	})
}
