package stdx

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var v Recent[int64]
		var calls atomic.Int64
		get := func(takes time.Duration) (int64, bool) {
			return v.Get(func() int64 {
				defer time.Sleep(takes)
				return calls.Add(1)
			})
		}
		want := func(when string, takes time.Duration, value int64, fresh bool, waits time.Duration) {
			t.Helper()
			began := time.Now()
			if got, ok := get(takes); got != value || ok != fresh || time.Since(began) != waits {
				t.Errorf("%s: %d, %v after %v; want %d, %v after %v", when, got, ok, time.Since(began), value, fresh, waits)
			}
		}
		want("a quick call", 0, 1, true, 0)
		want("a call that hangs", time.Hour, 1, false, RecentPatience)
		want("while it hangs", 0, 1, false, 0)
		v.Wait()
		go get(RecentPatience / 2)
		synctest.Wait()
		want("behind an earlier call", 0, 4, true, RecentPatience/2)
	})
}
