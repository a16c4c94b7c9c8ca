package pace

import (
	"runtime"
	"sync"
	"time"
)

const (
	// Bounds of a turn of all workers. A shorter one would make the waiting dear.
	shortestTurn = 500 * time.Microsecond
	longestTurn  = 10 * time.Millisecond

	// A request takes a few steps until it is answered: command, log, reply. Workers let so many pass,
	mostSteps = 6
	// or fewer if one took no longer than this: then nobody else ran.
	emptyStep = 10 * time.Microsecond
)

// Pacer gives turns to workers. Its methods may be called concurrently.
type Pacer struct {
	share  func() float64
	poller poller

	mu   sync.Mutex
	next *turn // under mu; nil: nobody waits
}

// turn is what the workers wait for that yielded since the last one.
type turn struct {
	workers int           // under Pacer.mu
	joined  time.Time     // under Pacer.mu: when the last one came
	each    time.Duration // set before begun is closed
	begun   chan struct{}
}

// New returns a Pacer. share says how long workers run, in ratio to the time that they waited; it must not block. Close frees two file
// descriptors.
func New(share func() float64) *Pacer { return &Pacer{share: share, poller: newPoller()} }

// Close ends the waiting for the poller. Workers may go on.
func (p *Pacer) Close() { p.poller.close() }

// Worker is the state of one goroutine that works in the background.
type Worker struct {
	pacer *Pacer
	until time.Time
}

// Worker returns a worker whose first turn has begun.
func (p *Pacer) Worker() Worker { return Worker{p, time.Now().Add(shortestTurn)} }

// Yield waits for the next turn if this one is over. Call it every 100 microseconds or so, with no lock held that requests need.
func (w *Worker) Yield() {
	if time.Until(w.until) < 0 {
		each := w.pacer.wait()
		w.until = time.Now().Add(each)
	}
}

// wait returns when the next turn begins, with the caller's part of it.
func (p *Pacer) wait() time.Duration {
	t, first := p.join()
	if first {
		p.letOthersRun()
		p.mu.Lock()
		p.next = nil
		p.mu.Unlock()
		t.each = turnLength(time.Since(t.joined), p.share()) / time.Duration(t.workers)
		close(t.begun)
	}
	<-t.begun
	return t.each
}

func (p *Pacer) join() (t *turn, first bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if first = p.next == nil; first {
		p.next = &turn{begun: make(chan struct{})}
	}
	p.next.workers++
	p.next.joined = time.Now()
	return p.next, first
}

// letOthersRun returns once the requests that have arrived are answered. Their clients then send the next ones while the workers run.
func (p *Pacer) letOthersRun() {
	p.poller.wait()
	for range mostSteps {
		began := time.Now()
		if runtime.Gosched(); time.Since(began) <= emptyStep {
			return
		}
	}
}

func turnLength(waited time.Duration, share float64) time.Duration {
	return min(max(time.Duration(float64(waited)*share), shortestTurn), longestTurn)
}
