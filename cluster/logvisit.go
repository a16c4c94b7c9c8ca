package cluster

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/replog"
	"github.com/rondokv/rondo/cluster/readahead"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
)

// A visit lets a partition take the news of its log: it merges entries, answers confirmed reads, and evaluates the writes that have waited
// for their keys. Most visits take a microsecond, so the goroutine that has run the log makes them itself. One log must not be one queue,
// so other goroutines take over in these cases:
//
//	the partition is locked            a goroutine waits for its mutex
//	an entry's rows are not in memory  a goroutine reads them, without the mutex
//	many partitions have news          further goroutines share the tour, if the node has cores for them
//	a visit takes long all the same    the ticker gives the rest of the tour, and the job of its goroutine, to a new goroutine

// visitor visits the partitions of a node's logs.
type visitor struct {
	node    *Node
	reading chan struct{} // has an element for each goroutine that waits for the disk
	idle    sync.Pool     // of *tour
}

// tour is the partitions that have news after one run of the logs. Several goroutines may visit them at once.
type tour struct {
	partitions []ring.Partition
	taken      atomic.Int32 // so many partitions have a goroutine
	shared     bool         // another goroutine may still use the tour, so its memory is not used again

	mu      sync.Mutex
	batches []stored // of the visits that have ended. A slow visit must not keep them from the commit waiters
}

// visitsPerGoroutine is how many visits pay for the start of a goroutine.
const visitsPerGoroutine = 16

func (v *visitor) newTour() *tour {
	if t, ok := v.idle.Get().(*tour); ok {
		return t
	}
	return new(tour)
}

// release ends a tour. REQUIRES: the caller has not been relieved.
func (v *visitor) release(t *tour) {
	if !t.shared {
		t.partitions = t.partitions[:0]
		t.taken.Store(0)
		v.idle.Put(t)
	}
}

// share lets idle cores help with a long tour. Half of the cores are left to the connections.
func (v *visitor) share(t *tour) {
	if len(t.partitions) < 2*visitsPerGoroutine {
		return
	}
	for range min(len(t.partitions)/visitsPerGoroutine, runtime.GOMAXPROCS(0)/2) - 1 {
		t.shared = true
		v.node.done.Go(func() { v.visitAll(t) })
	}
}

// visitAll returns when each partition of a tour has been visited, or has another goroutine.
func (v *visitor) visitAll(t *tour) {
	var room [4]stored
	cold := v.node.warmer.Cold()
	for {
		i := int(t.taken.Add(1)) - 1
		if i >= len(t.partitions) {
			break
		}
		if batches := v.visit(&v.node.partitions[t.partitions[i]], cold, room[:0]); len(batches) > 0 {
			t.mu.Lock()
			t.batches = append(t.batches, batches...)
			t.mu.Unlock()
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	v.node.commitWaiters.hand(t.batches)
	clear(t.batches)
	t.batches = t.batches[:0]
}

// visit appends the batches that the partition stores.
func (v *visitor) visit(p *partition, cold bool, batches []stored) []stored {
	n := v.node
	if cold {
		if rows := v.fetch(p); rows != nil {
			n.done.Go(func() { v.visitWarmed(p, rows) })
			return batches
		}
	}
	if !p.mu.TryLock() {
		p.whenFree(&n.logs.following[p.number], func() []stored { return p.stepLocked(n.Time(), nil, p.core.Follow) })
		return batches
	}
	defer p.mu.Unlock()
	return p.stepLocked(n.Time(), batches, p.core.Follow)
}

// fetch begins to read the rows that the partition's next entries will be merged into. It returns nil if all are in memory.
func (v *visitor) fetch(p *partition) *readahead.Rows {
	w := v.node.warmer
	var room [4]replog.News
	rows := w.Rows()
	for _, news := range v.node.logs.port(p.number).Peek(room[:0]) {
		if len(news.Data) == 0 || news.Position.Ballot.Node == v.node.id { // the evaluation has read the rows
			continue
		}
		if e, err := wire.DecodeEntry(news.Data); err == nil { // the merge meets the error again
			rows.AddEntry(e)
		}
	}
	if pending := w.Fetch(rows); pending {
		return rows
	}
	w.Wait(rows)
	return nil
}

// visitWarmed visits a partition once its rows are in memory. The log does not list the partition again meanwhile, so further entries
// may have come.
func (v *visitor) visitWarmed(p *partition, rows *readahead.Rows) {
	v.reading <- struct{}{}
	for try := 1; rows != nil; try++ {
		v.node.warmer.Wait(rows)
		rows = nil
		if try < coldRuns {
			rows = v.fetch(p)
		}
	}
	<-v.reading
	p.step(p.core.Follow)
}

// logWorker is a job that runs logs, and the goroutine that has the job at present.
type logWorker struct {
	// work waits for work, does it, and adds the partitions with news to a tour. It returns false when the node stops.
	work func(context.Context, *tour) bool

	since atomic.Int64 // the timing.Time at which the tour began; 0: none is under way. Whoever clears it has the job
	tour  *tour
}

// serve does a job until the node stops, or the goroutine is relieved.
func (v *visitor) serve(ctx context.Context, w *logWorker) {
	for {
		t := v.newTour()
		if !w.work(ctx, t) {
			return
		}
		v.share(t)
		if len(t.partitions) > 0 && !v.visitAs(w, t) {
			return
		}
		v.release(t)
	}
}

// visitAs is visitAll under the watch of the ticker. It returns false if the goroutine was relieved.
func (v *visitor) visitAs(w *logWorker, t *tour) bool {
	now := max(v.node.Time(), 1)
	w.tour = t
	w.since.Store(int64(now))
	v.node.ticker.Need(now + detachAfter)
	v.visitAll(t)
	return w.since.CompareAndSwap(int64(now), 0)
}

// watch relieves a worker whose tour takes long. Only the ticker calls it.
func (v *visitor) watch(ctx context.Context, w *logWorker, now timing.Time) {
	switch since := w.since.Load(); {
	case since == 0:
	case now < timing.Time(since)+detachAfter:
		v.node.ticker.Need(timing.Time(since) + detachAfter)
	case w.since.CompareAndSwap(since, 0):
		v.node.done.Go(func() {
			w.tour.shared = true
			if v.visitAs(w, w.tour) {
				v.serve(ctx, w)
			}
		})
	}
}

// runLogs runs the logs that a delivery has brought messages for, and visits their partitions. It returns false if it was detached.
func (in *Inbox) runLogs(d *delivery) bool {
	v := &in.logs.visitor
	t := d.tour
	if t != nil { // an earlier goroutine is still in a visit
		t.shared = true
	} else {
		t, d.logsDue = v.newTour(), false
		step := d.begin(nil, nil)
		in.logs.runDue(t)
		v.share(t)
		if !d.end(step) {
			v.visitAll(t)
			return false
		}
	}
	d.tour = t
	step := d.beginTour()
	v.visitAll(t)
	if !d.end(step) {
		return false
	}
	d.tour = nil
	v.release(t)
	return true
}
