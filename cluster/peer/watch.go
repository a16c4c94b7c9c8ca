package peer

import (
	"sync"
	"time"
)

// spareTimers is how many further timers of a watch end before the peers lose patience.
const spareTimers = 10

// watch calls the health check of all links once in each tick.
//
// The goroutine of a timer runs ahead of the goroutines that wait, unless another timer ends at the same moment. Then it goes to the end of
// the queue, which takes seconds under load. So spare timers end a little later, and the first goroutine that runs does the check.
type watch struct {
	clock func() time.Duration
	tick  time.Duration
	// check gets the time, and when this node last stood still. Silence until then does not count.
	check      func(now, late time.Duration)
	standstill time.Duration // a longer time between two checks is a standstill

	mu         sync.Mutex // held during a check
	timers     []*time.Timer
	last, late time.Duration
}

func (w *watch) start() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.last = w.clock()
	for i := range 1 + spareTimers {
		w.timers = append(w.timers, time.AfterFunc(w.delay(i), w.run))
	}
}

// delay returns how long after a check a timer ends. Without load, the next check resets the spare timers before they wake the process.
func (w *watch) delay(timer int) time.Duration {
	if timer == 0 {
		return w.tick
	}
	return 2*w.tick + time.Duration(timer)*w.tick/2
}

func (w *watch) run() {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.clock()
	if w.timers == nil || now-w.last < w.tick/2 {
		return // stopped, or another timer has done the check
	}
	if now-w.last > w.standstill {
		w.late = now
	}
	w.last = now
	for i, t := range w.timers {
		t.Reset(w.delay(i))
	}
	w.check(now, w.late)
}

// stop returns when no check is under way, and none begins afterwards.
func (w *watch) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range w.timers {
		t.Stop()
	}
	w.timers = nil
}
