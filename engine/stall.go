package engine

import (
	"sync/atomic"
	"time"
)

// WriteStalls shows when the writes of a store wait for flushes or compactions.
type WriteStalls struct{ Store *Store }

// Current returns how long writes have waited without any progress; 0 if none waits. It does not block.
func (w WriteStalls) Current() time.Duration {
	s := w.Store
	return max(s.buffer.stall.age(), s.pebbleStall.age(), s.gate.stalledFor())
}

// stall times one reason for which writes wait. The zero stall is not under way.
type stall struct{ began atomic.Pointer[time.Time] }

// begin does nothing if the stall is under way.
func (s *stall) begin() { s.began.CompareAndSwap(nil, new(time.Now())) }

func (s *stall) end() { s.began.Store(nil) }

func (s *stall) age() time.Duration {
	if began := s.began.Load(); began != nil {
		return time.Since(*began)
	}
	return 0
}
