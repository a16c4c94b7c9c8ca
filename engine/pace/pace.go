package pace

import (
	"runtime"
	"sync"
	"time"
)

const (
	// shortestTurn keeps the waiting cheap while processors are idle.
	shortestTurn = 500 * time.Microsecond
	// longestWait is how much of a wait counts. Where requests take longer, only a greater share makes turns longer.
	longestWait = 4 * time.Millisecond

	// A request takes a few steps until it is answered: command, log, reply. Workers let so many pass,
	mostSteps = 20
	// or fewer if a few in a row took no time: then nobody else wants to run.
	emptySteps = 3
	emptyStep  = 10 * time.Microsecond
)

// Pacer gives turns to workers. Its methods may be called concurrently.
type Pacer struct {
	share  func() float64
	width  int    // how many workers may each have a whole turn
	poller poller // for workers

	polling sync.Mutex // held during Poll
	polled  poller     // under polling

	mu    sync.Mutex
	next  *turn // under mu; nil: nobody waits
	waits waits // under mu
}

// turn is what the workers wait for that yielded since the last one.
type turn struct {
	weights int           // under Pacer.mu
	joined  time.Time     // under Pacer.mu: when the last one came
	length  time.Duration // set before begun is closed
	begun   chan struct{}
}

// New returns a Pacer under which width workers may run at once. share says how long workers run, in ratio to the time that they
// waited. Close frees four file descriptors.
func New(share func() float64, width int) *Pacer {
	return &Pacer{share: share, width: max(width, 1), poller: newPoller(), polled: newPoller()}
}

// Close ends the waiting for the poller. Workers may go on.
func (p *Pacer) Close() {
	p.poller.close()
	p.polled.close()
}

// Poll returns when the goroutines of requests that have arrived can run. It is for a request, so no turn begins meanwhile.
func (p *Pacer) Poll() {
	p.polling.Lock()
	defer p.polling.Unlock()
	p.polled.wait()
}

// awaitPoll returns when nobody is in Poll, and reports whether somebody was.
func (p *Pacer) awaitPoll() (waited bool) {
	if waited = !p.polling.TryLock(); waited {
		p.polling.Lock()
	}
	p.polling.Unlock()
	return waited
}

// Worker is the state of one goroutine that works in the background.
type Worker struct {
	pacer        *Pacer
	weight       int
	throttle     *Throttle // nil: it never rests
	began, until time.Time // of its turn
}

// Worker returns a worker whose first turn has begun. Workers divide a turn by their weights.
func (p *Pacer) Worker(weight int) Worker { return p.Throttled(weight, nil) }

// Throttled is Worker for work that may take longer on a busy node.
func (p *Pacer) Throttled(weight int, t *Throttle) Worker {
	now := time.Now()
	return Worker{pacer: p, weight: weight, throttle: t, began: now, until: now.Add(shortestTurn)}
}

// Yield waits for the next turn if this one is over. Call it every 100 microseconds or so, with no lock held that requests need.
func (w *Worker) Yield() {
	if time.Until(w.until) >= 0 {
		return
	}
	var rest time.Duration
	if w.throttle != nil {
		rest = w.throttle.rest(time.Since(w.began))
	}
	turn := shortestTurn
	if rest >= shortestTurn { // a shorter sleep would last far longer
		time.Sleep(rest)
	} else {
		turn = w.pacer.wait(w.weight)
	}
	w.began = time.Now()
	w.until = w.began.Add(turn)
}

// wait returns when the next turn begins, with the caller's part of it.
func (p *Pacer) wait(weight int) time.Duration {
	t, first := p.join(weight)
	if first {
		p.letOthersRun()
		share := p.share()
		p.mu.Lock()
		p.next = nil
		t.length = p.waits.turn(time.Since(t.joined), share)
		p.mu.Unlock()
		close(t.begun)
	}
	<-t.begun
	return t.part(weight, p.width)
}

// part returns how long a worker runs. REQUIRES: the turn has begun.
func (t *turn) part(weight, width int) time.Duration {
	return t.length * time.Duration(min(weight*width, t.weights)) / time.Duration(t.weights)
}

func (p *Pacer) join(weight int) (t *turn, first bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if first = p.next == nil; first {
		p.next = &turn{begun: make(chan struct{})}
	}
	p.next.weights += weight
	p.next.joined = time.Now()
	return p.next, first
}

// letOthersRun returns once the requests that have arrived are answered. Their clients then send the next ones while the workers run.
func (p *Pacer) letOthersRun() {
	p.poller.wait()
	for step, empty := 0, 0; step < mostSteps && empty < emptySteps; step++ {
		began := time.Now()
		runtime.Gosched()
		if empty++; p.awaitPoll() || time.Since(began) > emptyStep {
			empty = 0
		}
	}
}

// waits remembers how long workers have waited of late.
type waits struct{ usual time.Duration }

// turn returns the length of the turn after a wait. A wait that was longer than usual, as by a garbage collection, shortens it: the two together
// are the latency of requests.
func (w *waits) turn(waited time.Duration, share float64) time.Duration {
	const memory = 16 // about so many waits count
	w.usual += (min(waited, 2*w.usual+shortestTurn) - w.usual) / memory
	fair := time.Duration(float64(min(w.usual, longestWait)) * share)
	return max(fair-max(waited-w.usual, 0), shortestTurn)
}
