package restorer

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/internal/stdx"
)

func TestFenceOpensUnlessTheNodeSwitches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := leasedFence{steps: new(stdx.LongMutex)}
		f.steps.Lock()
		defer f.steps.Unlock()
		want := func(after time.Duration, closed bool) {
			t.Helper()
			f.steps.Unlock()
			time.Sleep(after)
			synctest.Wait()
			f.steps.Lock()
			if f.closed() != closed {
				t.Fatalf("after %v, the fence is closed: %t", after, !closed)
			}
		}
		fence := new(cluster.Fence)
		f.close(fence)
		want(fenceLease-time.Second, true)
		f.close(fence) // the lease of the first attempt must not end the second attempt
		want(fenceLease-time.Second, true)
		want(time.Second, false)

		f.close(fence)
		f.keep()
		want(time.Hour, true)
	})
}
