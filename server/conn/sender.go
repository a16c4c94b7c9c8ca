package conn

import (
	"cmp"
	"errors"
	"net"
	"os"
	"sync/atomic"
	"time"
)

const (
	// patience is how long a client may take no byte before its replies are queued.
	patience = 10 * time.Millisecond
	// longestPoll is the longest time between two looks at a client that takes no byte.
	longestPoll = 250 * time.Millisecond
	// blockedInput is the least unread input that can block a client's writes. A Unix socket is full after a few hundred short writes.
	blockedInput = 1 << 10
	// deadlockTime is how long a client with unread input may take no byte, if the server cannot read on.
	deadlockTime = 2 * time.Second
	// memoryTime replaces deadlockTime while the client waits for memory that other clients may free.
	memoryTime = 15 * time.Second
)

// sender writes to a client's socket, below TLS. Calls of Write and tryWrite must not overlap.
//
// A full socket normally delays the caller, so a slow reader costs no memory. But many clients send a whole pipeline before they
// read, and would wait for the server while the server waits for them. So if a client takes nothing while its commands pile up,
// writes go to the backlog. They are delayed again as soon as the client reads. The same holds for a slow client whose writer
// holds a snapshot: see Conn.Hurry. No write has a time limit.
type sender struct {
	socket  net.Conn
	quick   quickWriter
	group   *Group
	cut     func(Cause, string) // closes the connection at a limit
	done    <-chan struct{}     // closed when the connection is shut down
	backlog backlog
	takenAt atomic.Int64          // Group.Now when a full socket last took bytes, or became full
	addedAt atomic.Int64          // Group.Now when the backlog last grew
	hurry   atomic.Pointer[hurry] // nil: the writer may wait for ever
}

// hurry is the start of a reply that holds a snapshot of the store.
type hurry struct {
	began   int64        // Group.Now
	written func() int64 // bytes since then, including the backlog
}

// Hurry says that the caller holds a snapshot, which keeps deleted rows on the disk, until it calls end. If the client takes no byte for
// the write timeout, or has taken less than MinRate for that long, the rest goes to the backlog. So the caller finishes, or the client is
// closed at the limit of the backlog.
func (c *Conn) Hurry() (end func()) {
	before := c.BytesOut()
	c.sender.hurry.Store(&hurry{began: c.group.Now(), written: func() int64 { return c.BytesOut() - before }})
	return func() { c.sender.hurry.Store(nil) }
}

// Write writes or queues all of b.
func (s *sender) Write(b []byte) (n int, err error) {
	if s.backlog.active() {
		queued, err := s.queue(b)
		if queued {
			return len(b), nil
		}
		if err != nil {
			return 0, err
		}
	}
	n, err = s.quick.write(b)
	if err != nil || n == len(b) {
		return n, err
	}
	s.takenAt.Store(s.group.Now())
	more, err := s.send(b[n:], func(rest []byte) (bool, error) {
		if !s.mustQueue() {
			return false, nil
		}
		return s.add(rest)
	})
	s.backlog.start(s.sendQueued)
	return n + more, err
}

// tryWrite writes as much of b as the socket takes at once.
func (s *sender) tryWrite(b []byte) (int, error) {
	if s.backlog.active() {
		return 0, nil
	}
	return s.quick.write(b)
}

// send writes b to the socket. Whenever the client has taken nothing for a while, divert may take the rest. divert may be nil.
func (s *sender) send(b []byte, divert func(rest []byte) (bool, error)) (sent int, _ error) {
	defer func() { _ = s.socket.SetWriteDeadline(time.Time{}) }() // if the socket is closed, the next write says so
	for {
		_ = s.socket.SetWriteDeadline(time.Now().Add(s.poll()))
		n, err := s.socket.Write(b[sent:])
		if sent += n; n > 0 {
			s.takenAt.Store(s.group.Now())
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return sent, err
		}
		if n > 0 {
			continue
		}
		diverted, err := false, s.checkOpen()
		if err == nil && divert != nil {
			diverted, err = divert(b[sent:])
		}
		if diverted {
			return len(b), nil
		}
		if err != nil {
			return sent, err
		}
	}
}

// sendQueued writes a block of the backlog, on the backlog's goroutine.
func (s *sender) sendQueued(block []byte) error {
	_, err := s.send(block, nil)
	return err
}

// queue waits until b is in the backlog, or the backlog has ended.
func (s *sender) queue(b []byte) (queued bool, err error) {
	for s.backlog.active() {
		if s.stall() >= patience {
			queued, err = s.add(b)
			s.backlog.start(s.sendQueued)
		}
		if queued || err != nil {
			return queued, err
		}
		if err = s.backlog.wait(s.poll()); err != nil {
			return false, err
		}
	}
	return false, nil
}

// add appends b to the backlog if the limits allow it.
func (s *sender) add(b []byte) (added bool, _ error) {
	limits := s.group.limits.Load()
	if s.backlog.size()+int64(len(b)) > cmp.Or(limits.OutputBuffer, limits.QueryBuffer) {
		return false, s.checkDeadlock(deadlockTime, OutputLimit, "unread replies over client-output-buffer-limit")
	}
	added, err := s.backlog.add(b)
	if !added && err == nil {
		return false, s.checkDeadlock(memoryTime, Evicted, "unread replies over maxmemory-clients")
	}
	s.addedAt.Store(s.group.Now())
	return added, err
}

// finish waits until the backlog is written or given up. The connection reads nothing more.
func (s *sender) finish() {
	for s.backlog.active() && s.backlog.wait(longestPoll) == nil {
		_ = s.checkDeadlock(deadlockTime, Unread, "did not read its last replies") // the cut ends the backlog
	}
}

// checkOpen returns an error if the connection was shut down.
func (s *sender) checkOpen() error {
	select {
	case <-s.done:
		return net.ErrClosed
	default:
		return nil
	}
}

// checkDeadlock closes the connection if the client and the server have waited for each other for some time.
func (s *sender) checkDeadlock(after time.Duration, cause Cause, why string) error {
	if s.standstill() < after || !s.mustQueue() {
		return nil
	}
	s.cut(cause, why)
	return errLimit
}

// mustQueue reports whether the writer cannot wait for the client.
func (s *sender) mustQueue() bool { return s.overdue() || s.inputWaits() }

// overdue reports whether the client has delayed a writer that holds a snapshot for too long.
func (s *sender) overdue() bool {
	h, timeout := s.hurry.Load(), s.group.limits.Load().WriteTimeout
	if h == nil || timeout <= 0 {
		return false
	}
	took := time.Duration(s.group.Now() - h.began)
	slow := h.written()-s.backlog.size() < int64(took/time.Second)*MinRate
	return took >= timeout && (slow || s.stall() >= timeout)
}

// inputWaits reports whether the client may be blocked in a write.
func (s *sender) inputWaits() bool {
	n, known := unreadInput(s.socket)
	return !known || n >= blockedInput
}

// stall returns for how long the client has taken no byte.
func (s *sender) stall() time.Duration { return time.Duration(s.group.Now() - s.takenAt.Load()) }

// standstill returns for how long no byte was written or queued.
func (s *sender) standstill() time.Duration {
	return min(s.stall(), time.Duration(s.group.Now()-s.addedAt.Load()))
}

// poll returns the time until the next look. It grows with the stall, so that thousands of stalled clients cost little.
func (s *sender) poll() time.Duration { return min(max(s.stall(), patience), longestPoll) }
