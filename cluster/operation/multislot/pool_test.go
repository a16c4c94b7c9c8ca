package multislot

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestPoolRunsAllTasksAtOnceAndKeepsFewGoroutines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		p := NewPool(ctx, &running)
		for _, wantIdle := range []int{maxIdle, maxIdle, 0} {
			var begun atomic.Int32
			gate := make(chan struct{})
			for range 2 * maxIdle {
				p.Go(func() {
					begun.Add(1)
					<-gate
				})
			}
			if wantIdle == 0 {
				stop()
			}
			synctest.Wait()
			if begun.Load() != 2*maxIdle || len(p.idle) != 0 {
				t.Errorf("%d tasks have begun, and %d goroutines are unused", begun.Load(), len(p.idle))
			}
			close(gate)
			synctest.Wait()
			if len(p.idle) != wantIdle {
				t.Errorf("%d goroutines are kept, want %d", len(p.idle), wantIdle)
			}
		}
		stop()
		running.Wait()
	})
}
