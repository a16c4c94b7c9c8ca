package stdx

import (
	"sync"
	"time"
)

// Recent limits the wait for figures that are gathered under contended locks. INFO and the admin port must answer while a
// partition is in a long step or the disk hangs, so they then show the previous figures.

// RecentPatience is how long Get waits for new figures.
const RecentPatience = 500 * time.Millisecond

// Recent is the latest result of a function that may block. At most one call of that function is under way. The zero Value is ready.
type Recent[T any] struct {
	mu    sync.Mutex
	last  T
	calls uint64        // begun so far
	began time.Time     // of the call under way
	done  chan struct{} // closed at the end of that call; nil: none is under way
}

// Get returns the result of a call of gather that began after Get did. If that takes longer than Patience, it returns the previous result
// or the zero value, and false. While a call is overdue, Get does not wait at all. Results are shared, so do not change them.
func (v *Recent[T]) Get(gather func() T) (value T, fresh bool) {
	began := time.Now()
	v.mu.Lock()
	defer v.mu.Unlock()
	for older := v.calls; !fresh; {
		if v.done == nil {
			v.beginLocked(gather)
		}
		call, done := v.calls, v.done
		timer := time.NewTimer(RecentPatience - max(time.Since(began), time.Since(v.began)))
		v.mu.Unlock()
		select {
		case <-done:
		case <-timer.C:
		}
		timer.Stop()
		v.mu.Lock()
		if v.done == done {
			return v.last, false
		}
		fresh = call > older
	}
	return v.last, true
}

func (v *Recent[T]) beginLocked(gather func() T) {
	done := make(chan struct{})
	v.calls, v.began, v.done = v.calls+1, time.Now(), done
	go func() {
		value := gather()
		v.mu.Lock()
		defer v.mu.Unlock()
		v.last, v.done = value, nil
		close(done)
	}()
}

// Wait returns when the call under way has ended. The owner calls it before it closes what gather reads.
func (v *Recent[T]) Wait() {
	v.mu.Lock()
	done := v.done
	v.mu.Unlock()
	if done != nil {
		<-done
	}
}
