package vitals

import (
	"sync"
	"time"
)

// Stopwatch times one kind of write, of which one is under way at a time. The zero Stopwatch is ready.
type Stopwatch struct {
	mu    sync.Mutex
	began time.Time // of the write under way; zero: none
	ended time.Time // of the last write
	took  time.Duration
	// before is the time of the write before the last, if that was recent. A disk that stalls most of the time still has lucky writes.
	before time.Duration
}

// validFor is how long the time of a write stands for the disk. It is longer than the pause between two raises of the clock's ceiling.
const validFor = 1500 * time.Millisecond

// longestEcho keeps one long stall from looking like a hanging disk after it has ended.
const longestEcho = 500 * time.Millisecond

// Timed returns write, timed by w. It returns nil for nil.
func Timed[T any](w *Stopwatch, write func(T) error) func(T) error {
	if write == nil {
		return nil
	}
	return func(v T) error {
		w.mu.Lock()
		w.began = time.Now()
		if w.began.Sub(w.ended) >= validFor {
			w.took = 0
		}
		w.mu.Unlock()
		err := write(v)
		w.mu.Lock()
		defer w.mu.Unlock()
		w.before, w.took, w.began, w.ended = w.took, time.Since(w.began), time.Time{}, time.Now()
		return err
	}
}

// Read returns the longer time of the last two recent writes, or the age of the write under way if that is longer.
func (w *Stopwatch) Read() (d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.ended) < validFor {
		d = max(w.took, min(w.before, longestEcho))
	}
	if !w.began.IsZero() {
		d = max(d, time.Since(w.began))
	}
	return d
}
