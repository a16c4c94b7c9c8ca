package logging

import (
	"bytes"
	"io"
	"sync"
	"time"
)

// A Queue keeps a blocked reader of a log from blocking the program that writes the log.
//
// While the destination keeps up, Write returns after the line is written, so a crash loses no line. When a line takes longer than 10 ms,
// Write stops waiting until the destination has caught up. Up to 1 MiB of lines wait meanwhile. Beyond that the oldest lines are dropped,
// because the last lines say why a program has ended. A line with their number takes their place.

const (
	maxBytes = 1 << 20
	// writePatience is how long Write waits for a destination that has kept up so far.
	writePatience = 10 * time.Millisecond
	// closePatience is how long Close waits for the remaining lines.
	closePatience = 2 * time.Second
)

// Queue is an io.Writer for whole lines. It is safe for concurrent use.
type Queue struct {
	out  io.Writer
	note func(dropped int) []byte

	mu      sync.Mutex
	lines   [][]byte
	size    int           // of lines, in bytes
	dropped int           // before lines[0]
	behind  bool          // Write does not wait
	drained chan struct{} // closed when drain ends; nil while it does not run
	closed  bool
}

// NewQueue returns a Queue in front of out. note returns the line that stands for a number of dropped lines.
func NewQueue(out io.Writer, note func(dropped int) []byte) *Queue {
	return &Queue{out: out, note: note}
}

// Write queues a copy of a line. It never fails.
func (q *Queue) Write(line []byte) (int, error) {
	if drained := q.add(line); drained != nil && !await(drained, writePatience) {
		q.mu.Lock()
		q.behind = q.behind || q.drained == drained
		q.mu.Unlock()
	}
	return len(line), nil
}

// add returns the channel to wait for, or nil.
func (q *Queue) add(line []byte) chan struct{} {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return nil
	}
	for len(q.lines) > 0 && q.size+len(line) > maxBytes {
		q.popLocked()
		q.dropped++
	}
	q.lines, q.size = append(q.lines, bytes.Clone(line)), q.size+len(line)
	if q.drained == nil {
		q.drained = make(chan struct{})
		go q.drain()
	}
	if q.behind {
		return nil
	}
	return q.drained
}

func (q *Queue) popLocked() []byte {
	line := q.lines[0]
	q.lines[0] = nil
	q.lines, q.size = q.lines[1:], q.size-len(line)
	return line
}

func (q *Queue) drain() {
	for {
		line, dropped, ok := q.next()
		if !ok {
			return
		}
		if dropped > 0 {
			_, _ = q.out.Write(q.note(dropped))
		}
		_, _ = q.out.Write(line) // there is nowhere to report a failure
	}
}

// next takes the oldest line, and the number of lines that were dropped before it. After false, drain must end.
func (q *Queue) next() (line []byte, dropped int, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.lines) == 0 {
		close(q.drained)
		q.drained, q.behind = nil, false
		return nil, 0, false
	}
	dropped, q.dropped = q.dropped, 0
	return q.popLocked(), dropped, true
}

// Close waits up to 2 seconds for the queued lines, and drops later lines. A blocked write keeps its goroutine.
func (q *Queue) Close() {
	q.mu.Lock()
	drained := q.drained
	q.closed = true
	q.mu.Unlock()
	if drained != nil {
		await(drained, closePatience)
	}
}

func await(done <-chan struct{}, limit time.Duration) bool {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-done:
		return true
	case <-timer.C:
		return false
	}
}
