package readahead

import (
	"bytes"
	"fmt"
	"math"
	"runtime/debug"
	"sync"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// ErrCold refuses a read under a lock that would wait for the tier.
var ErrCold = fmt.Errorf("the rows are being fetched: %w", object.ErrUnreachable)

const (
	// patience is how long a read may make no progress. Pebble cannot say beforehand which blocks a read needs, so the time decides.
	patience = 2 * time.Millisecond
	// A refused scan goes on to aheadFactor times its bytes, plus aheadBytes. So a scan of n bytes is refused log n times.
	aheadFactor, aheadBytes = 4, 64 << 10
)

// Reader is the object.Rows of one operation that holds locks. It refuses a slow read with ErrCold, and lets that read go on in the
// background. The operation then releases its locks, calls Wait, and runs again.
//
// Invariant: the same rows are refused only once. So an operation ends even if the caches cannot hold its rows.
type Reader struct {
	warmer  *Warmer
	refused *read          // until Wait; all other reads are refused too
	fetched map[origin]int // how many bytes of each read
}

// origin names a read by its first key.
type origin struct {
	key        string
	scan, back bool
}

// Reader returns a reader for one operation. REQUIRES: Tiered.
func (w *Warmer) Reader() Reader { return Reader{warmer: w} }

// Refused reports whether a read was refused since the last Wait.
func (r *Reader) Refused() bool { return r.refused != nil }

// Wait returns when the refused read has ended. REQUIRES: Refused.
func (r *Reader) Wait() {
	<-r.refused.done
	if r.fetched == nil {
		r.fetched = map[origin]int{}
	}
	r.fetched[r.refused.origin], r.refused = r.refused.bytes, nil
}

// Get implements object.Rows.
func (r *Reader) Get(dst, key []byte) ([]byte, error) {
	err := r.warm(key)
	if err != nil {
		return nil, err
	}
	return r.warmer.tiered.Get(dst, key)
}

// warm comes before a Get, which fills the row cache and so must not outlast the lock.
func (r *Reader) warm(key []byte) error {
	disk := r.warmer.disk
	if pending := disk.Fetch(key); !pending && !r.Refused() {
		return nil
	}
	own := string(key)
	return r.run(&read{origin: origin{key: own}}, func() error {
		disk.Warm([]byte(own))
		return nil
	})
}

// Scan implements object.Rows. It calls fn on another goroutine, but never after it has returned.
func (r *Reader) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	lo, hi = bytes.Clone(lo), bytes.Clone(hi)
	s := &read{origin: origin{key: string(lo), scan: true}, fn: fn}
	return r.run(s, func() error { return r.warmer.tiered.Scan(lo, hi, s.visit) })
}

// ScanBack is Scan in descending order.
func (r *Reader) ScanBack(lo, hi []byte, fn func(key, row []byte) bool) error {
	lo, hi = bytes.Clone(lo), bytes.Clone(hi)
	s := &read{origin: origin{key: string(hi), scan: true, back: true}, fn: fn}
	return r.run(s, func() error { return r.warmer.tiered.ScanBack(lo, hi, s.visit) })
}

// run starts a read, and waits for as long as it makes progress.
func (r *Reader) run(s *read, do func() error) error {
	if r.Refused() {
		return ErrCold
	}
	fetched := r.fetched[s.origin]
	s.done = make(chan struct{})
	go s.run(do)
	timer := time.NewTimer(patience)
	defer timer.Stop()
	for {
		select {
		case <-s.done:
			if s.panicked != "" {
				panic(s.panicked) // on the caller's goroutine, it ends only one connection
			}
			return s.err
		case <-timer.C:
		}
		s.mu.Lock()
		stalled := s.bytes == s.seen && s.bytes >= fetched && r.warmer.disk.WaitsForTier() && !r.Refused() // fn may have read too
		if s.seen = s.bytes; stalled {
			s.limit, r.refused = aheadFactor*s.bytes+aheadBytes, s
		}
		s.mu.Unlock()
		if stalled {
			return ErrCold
		}
		timer.Reset(patience)
	}
}

// read is a read on a goroutine of its own.
type read struct {
	origin   origin
	fn       func(key, row []byte) bool
	done     chan struct{} // closed when err and panicked are final
	err      error
	panicked string

	mu    sync.Mutex // held during fn, so that a refusal comes between two rows
	bytes int        // of the rows so far
	seen  int        // bytes, when the Reader last looked
	limit int        // of bytes; 0 until the read is refused
}

func (s *read) run(do func() error) {
	defer close(s.done)
	defer func() {
		if cause := recover(); cause != nil {
			s.panicked = fmt.Sprintf("%v\n%s", cause, debug.Stack())
		}
	}()
	s.err = do()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bytes < s.limit { // the rows have ended, or the next read must meet the error itself
		s.bytes = math.MaxInt
	}
}

func (s *read) visit(key, row []byte) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.bytes += len(key) + len(row)
	if s.limit > 0 {
		return s.bytes < s.limit
	}
	return s.fn(key, row)
}
