package push

import (
	"sync"
	"sync/atomic"
	"time"
)

// Limits restrict the bytes that are queued for one client. The client is disconnected above Hard, or when it stays
// above Soft for longer than SoftFor. A limit of 0 is off.
type Limits struct {
	Hard, Soft int64
	SoftFor    time.Duration
}

// Dispatcher writes the pushes of all clients on a few goroutines. Its methods may be called concurrently.
type Dispatcher struct {
	now     func() int64
	limits  atomic.Pointer[Limits]
	workers []worker
	opened  atomic.Uint64  // counts outboxes, to spread them over the workers
	running sync.WaitGroup // the workers, and one goroutine for each client whose socket is full
}

// NewDispatcher returns a dispatcher without limits. now returns a positive monotonic time in nanoseconds.
func NewDispatcher(workers int, now func() int64) *Dispatcher {
	d := &Dispatcher{now: now, workers: make([]worker, workers)}
	for i := range d.workers {
		d.workers[i].wake = make(chan struct{}, 1)
	}
	d.SetLimits(Limits{})
	return d
}

// SetLimits changes the limits of all clients.
func (d *Dispatcher) SetLimits(l Limits) { d.limits.Store(&l) }

// Run delivers pushes until done is closed, and then waits for the writes that have begun.
func (d *Dispatcher) Run(done <-chan struct{}) {
	for i := range d.workers {
		d.running.Go(func() { d.workers[i].run(done) })
	}
	d.running.Wait()
}

func (d *Dispatcher) nextWorker() *worker { return &d.workers[d.opened.Add(1)%uint64(len(d.workers))] }

// worker delivers the pushes of many clients on one goroutine.
type worker struct {
	wake chan struct{}

	mu    sync.Mutex
	list  []*Outbox
	awake bool
}

func (w *worker) add(o *Outbox) {
	w.mu.Lock()
	w.list = append(w.list, o)
	asleep := !w.awake
	w.awake = true
	w.mu.Unlock()
	if asleep {
		w.wake <- struct{}{}
	}
}

// run delivers until done is closed.
func (w *worker) run(done <-chan struct{}) {
	scratch := make([]byte, 0, writeBytes)
	var spare []*Outbox
	for {
		select {
		case <-done:
			return
		case <-w.wake:
		}
		for {
			w.mu.Lock()
			list := w.list
			if len(list) == 0 {
				w.awake = false
				w.mu.Unlock()
				break
			}
			w.list = spare
			w.mu.Unlock()
			for _, o := range list {
				o.deliver(scratch)
			}
			clear(list)
			spare = list[:0]
		}
	}
}
