package monitor

import (
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/server/quota"
)

// Limits of a monitor's feed.
const (
	maxQueuedBytes = 8 << 20  // bytes of lines that were not sent yet
	maxQueuedLines = 16384    // number of lines that were not sent yet
	writeBytes     = 64 << 10 // bytes in one write
)

// Feed is the queue of one monitor.
type Feed struct {
	started bool        // Start was called
	lines   chan []byte // never closed, since publishers may still hold the feed
	done    chan struct{}
	bytes   atomic.Int64
	writing sync.Mutex // held while lines are written
	once    sync.Once
	slow    atomic.Bool

	charging sync.Mutex
	account  *quota.Account // nil after stop
}

// Start begins to write the lines on goroutines of group. They call disconnect if a write fails or the queue
// overflows. disconnect must stop the feed. Later calls do nothing. Only the connection's goroutine calls Start.
func (f *Feed) Start(group *sync.WaitGroup, write func([]byte) error, disconnect func()) {
	if f.started {
		return
	}
	f.started = true
	group.Go(func() {
		if err := f.run(write); err != nil {
			disconnect()
		}
	})
	group.Go(func() { // the write to a client that reads nothing never returns
		<-f.done
		if f.slow.Load() {
			disconnect()
		}
	})
}

func (f *Feed) overflow() {
	f.slow.Store(true)
	f.stop()
}

func (f *Feed) stop() {
	f.once.Do(func() { close(f.done) })
	f.charging.Lock()
	defer f.charging.Unlock()
	f.account.Set(quota.Monitor, 0)
	f.account = nil
}

// charge brings the client's account up to date.
func (f *Feed) charge() {
	f.charging.Lock()
	defer f.charging.Unlock()
	f.account.Set(quota.Monitor, f.bytes.Load())
}

// run writes the lines with write until that fails, and returns the error, or until the feed is stopped. Queued lines are written
// together.
func (f *Feed) run(write func([]byte) error) error {
	var buf []byte
	for {
		select {
		case <-f.done:
			return nil
		case line := <-f.lines:
			buf = f.take(buf[:0], line)
		}
		for more := true; more && len(buf) < writeBytes; {
			select {
			case line := <-f.lines:
				buf = f.take(buf, line)
			default:
				more = false
			}
		}
		if stopped, err := f.send(buf, write); stopped || err != nil {
			return err
		}
		f.charge()
	}
}

// send writes b unless the feed is stopped.
func (f *Feed) send(b []byte, write func([]byte) error) (stopped bool, err error) {
	f.writing.Lock()
	defer f.writing.Unlock()
	select {
	case <-f.done:
		return true, nil
	default:
		return false, write(b)
	}
}

// Wait waits until nothing more will be written. REQUIRES: Hub.Unsubscribe has stopped the feed.
func (f *Feed) Wait() {
	f.writing.Lock()
	defer f.writing.Unlock() // no write is under way now, and later ones see done
}

func (f *Feed) take(buf, line []byte) []byte {
	f.bytes.Add(-int64(len(line)))
	buf = append(buf, '+')
	buf = append(buf, line...)
	return append(buf, '\r', '\n')
}
