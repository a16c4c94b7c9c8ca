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
}

// validFor is how long the time of a write stands for the disk. It is longer than the pause between two raises of the clock's ceiling.
const validFor = 1500 * time.Millisecond

// Timed returns write, timed by w. It returns nil for nil.
func Timed[T any](w *Stopwatch, write func(T) error) func(T) error {
	if write == nil {
		return nil
	}
	return func(v T) error {
		w.mu.Lock()
		w.began = time.Now()
		w.mu.Unlock()
		err := write(v)
		w.mu.Lock()
		defer w.mu.Unlock()
		w.took, w.began, w.ended = time.Since(w.began), time.Time{}, time.Now()
		return err
	}
}

// Read returns the time of a recent write, or the age of the write under way if that is longer.
func (w *Stopwatch) Read() (d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.ended) < validFor {
		d = w.took
	}
	if !w.began.IsZero() {
		d = max(d, time.Since(w.began))
	}
	return d
}
