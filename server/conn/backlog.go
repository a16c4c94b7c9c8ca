package conn

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/server/quota"
)

// blockSize is the unit in which a backlog takes and frees memory.
const blockSize = 32 << 10

// backlog is a queue of output for a full socket. A goroutine writes it, and exists only while the queue has bytes.
type backlog struct {
	account *quota.Account // may be nil
	bytes   atomic.Int64   // of blocks and of the write under way; changed under mu
	busy    atomic.Bool    // see active; changed under mu

	mu      sync.Mutex
	blocks  [][]byte
	running chan struct{} // closed when the goroutine ends; nil: there is none
	err     error         // of a write; it is final
}

// active reports whether a direct write to the socket would overtake bytes that are queued or lost.
func (q *backlog) active() bool { return q.busy.Load() }

// size returns the bytes that are not written yet. Any goroutine may call it.
func (q *backlog) size() int64 { return q.bytes.Load() }

// add appends a copy of b, unless the account refuses it. The caller must call start afterwards.
func (q *backlog) add(b []byte) (added bool, _ error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.err != nil {
		return false, q.err
	}
	fits := q.account.GrowBacklog(q.size() + int64(len(b)))
	if !fits {
		return false, nil
	}
	q.bytes.Add(int64(len(b)))
	q.busy.Store(true)
	for len(b) > 0 {
		if n := len(q.blocks); n == 0 || len(q.blocks[n-1]) == blockSize {
			q.blocks = append(q.blocks, make([]byte, 0, blockSize))
		}
		last := &q.blocks[len(q.blocks)-1]
		n := min(len(b), blockSize-len(*last))
		*last, b = append(*last, b[:n]...), b[n:]
	}
	return true, nil
}

// start starts the goroutine if it is needed.
func (q *backlog) start(write func(block []byte) error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.running != nil || len(q.blocks) == 0 {
		return
	}
	q.running = make(chan struct{})
	go func() {
		for block := q.next(0, nil); block != nil; {
			block = q.next(len(block), write(block))
		}
	}()
}

// next takes the result of the last write, and returns the next block. nil ends the goroutine.
func (q *backlog) next(written int, err error) (block []byte) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.bytes.Add(-int64(written))
	if err == nil && len(q.blocks) > 0 {
		block, q.blocks[0] = q.blocks[0], nil
		q.blocks = q.blocks[1:]
	} else {
		q.bytes.Store(0)
		q.busy.Store(err != nil)
		close(q.running)
		q.blocks, q.running, q.err = nil, nil, err
	}
	q.account.Set(quota.Backlog, q.size())
	return block
}

// wait waits for the end of the goroutine, but no longer than limit. It returns the error of a failed write.
func (q *backlog) wait(limit time.Duration) error {
	q.mu.Lock()
	running := q.running
	q.mu.Unlock()
	if running != nil {
		select {
		case <-running:
		case <-time.After(limit):
		}
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.err
}
