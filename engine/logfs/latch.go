package logfs

import (
	"fmt"
	"sync/atomic"
)

// Latch remembers the first failed write or fsync. After it nothing is acknowledged any more. A later fsync that succeeds proves
// nothing, since the kernel may have dropped the unwritten pages.
type Latch struct {
	first   atomic.Pointer[error]
	failed  chan struct{} // closed after first is set
	onFatal func(error)
}

// NewLatch returns a Latch that calls onFatal at the first failure.
func NewLatch(onFatal func(error)) *Latch {
	return &Latch{failed: make(chan struct{}), onFatal: onFatal}
}

// Fail latches err and returns the latched error, wrapped in ErrFatal.
func (l *Latch) Fail(op string, err error) error {
	return l.Stop(fmt.Errorf("%w: %s: %w", ErrFatal, op, err))
}

// Stop is like Fail, for an error that wraps ErrFatal already.
func (l *Latch) Stop(e error) error {
	if l.first.CompareAndSwap(nil, &e) {
		close(l.failed)
		// In a goroutine of its own: the caller may hold locks of Pebble.
		go l.onFatal(e)
	}
	return *l.first.Load()
}

// Err returns the latched error, or nil.
func (l *Latch) Err() error {
	if p := l.first.Load(); p != nil {
		return *p
	}
	return nil
}

// Guard runs a call into Pebble and returns early when the store fails, since the call may then never return.
func (l *Latch) Guard(op string, call func() error) error {
	done := make(chan error, 1)
	go func() { // after a failure it may never end; the process is about to
		defer func() {
			if r := recover(); r != nil { // Pebble panics where the sync of a directory fails
				done <- l.Fail(op, fmt.Errorf("%v", r))
			}
		}()
		done <- call()
	}()
	select {
	case err := <-done:
		return err
	case <-l.failed:
		return l.Err()
	}
}

// Failed returns a channel that is closed at the first failure.
func (l *Latch) Failed() <-chan struct{} { return l.failed }
