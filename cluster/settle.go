package cluster

import (
	"context"
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// commitWaiters wait for the disk in place of goroutines that have deadlines to keep: those of connections, and the ticker. A sync takes far
// longer than a write of the log, so batches that need one have a queue of their own.
type commitWaiters struct {
	writes, syncs *commitQueue
	replies       *syncedReplies
}

func newCommitWaiters(partitions int) commitWaiters {
	syncs := newCommitQueue(partitions)
	return commitWaiters{newCommitQueue(partitions), syncs, &syncedReplies{syncs: syncs}}
}

// start gives the writes several goroutines, because each durable batch takes a step of its partition's core.
func (w commitWaiters) start(ctx context.Context, writers int, running *sync.WaitGroup, log *slog.Logger) {
	running.Go(func() { w.runSyncs(ctx, log) })
	for range writers {
		running.Go(func() {
			var r commitRound
			for w.writes.await(ctx) {
				w.writes.settle(&r, log)
			}
		})
	}
}

// runSyncs settles the batches that need a sync.
func (w commitWaiters) runSyncs(ctx context.Context, log *slog.Logger) {
	var r commitRound
	var pace syncPace
	for w.syncs.await(ctx) {
		began := time.Now()
		w.syncs.settle(&r, log)
		w.replies.sweep()
		time.Sleep(pace.restAfter(r.requests, time.Since(began)))
	}
}

// syncPace lets a busy node rest between its syncs. Syncs without a pause would take a quarter of its processor time, and all operations
// of a cloud volume. A few clients normally meet no rest, because they could only wait for it.
type syncPace struct {
	requests float64 // the moving average of commitRound.requests
}

const (
	// A node is busy while more than so many requests share a sync, on average over about so many syncs.
	busySyncRequests, averagedSyncs = 3, 32
	// mostCountedRequests limits the weight of one sync, so the rests end soon after a burst.
	mostCountedRequests = 8
	// A rest takes so many times as long as its sync. It has a limit, so that a stalled sync does not delay the next sync too.
	restPerSync, longestSyncRest = 2, 4 * time.Millisecond
)

// restAfter returns the rest after a sync.
func (p *syncPace) restAfter(requests int, took time.Duration) time.Duration {
	p.requests += (float64(min(requests, mostCountedRequests)) - p.requests) / averagedSyncs
	if p.requests <= busySyncRequests {
		return 0
	}
	return min(restPerSync*took, longestSyncRest)
}

// hand queues batches. It does not wait.
func (w commitWaiters) hand(batches []stored) { w.writes.add(w.handSyncs(batches)) }

// handSyncs queues the batches that wait for a sync. It moves the other batches to the front, and returns them.
func (w commitWaiters) handSyncs(batches []stored) []stored {
	kept := 0
	for i := range batches {
		if !batches[i].syncs {
			batches[kept], batches[i] = batches[i], batches[kept]
			kept++
		}
	}
	w.syncs.add(batches[kept:])
	return batches[:kept]
}

// commitQueue settles batches in rounds. A round takes the batches of all connections, and waits once for the disk. The next round may begin
// on another goroutine while this round steps its partitions.
//
// The queue keeps only the latest batch of each partition, because a store makes them durable in order.
type commitQueue struct {
	wake chan struct{} // capacity 1: a round is to begin

	mu     sync.Mutex
	next   commitRound
	places []int32 // by partition: 1 + its index in next.batches; 0: none
	called bool    // a round is about to begin, or waits for the disk
}

// commitRound is the batches that one wait for the disk settles.
type commitRound struct {
	batches  []stored
	requests int // how many calls of add have brought them
}

func newCommitQueue(partitions int) *commitQueue {
	return &commitQueue{wake: make(chan struct{}, 1), places: make([]int32, partitions)}
}

func (q *commitQueue) add(batches []stored) {
	if len(batches) == 0 {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.next.requests++
	for _, b := range batches {
		switch place := &q.places[b.part.number]; {
		case *place == 0:
			q.next.batches = append(q.next.batches, b)
			*place = int32(len(q.next.batches))
		case b.batch > q.next.batches[*place-1].batch:
			q.next.batches[*place-1] = b
		}
	}
	if !q.called {
		q.called = true
		poke(q.wake)
	}
}

// take returns the next round, and keeps the empty slice for later batches.
func (q *commitQueue) take(empty []stored) (r commitRound) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, b := range q.next.batches {
		q.places[b.part.number] = 0
	}
	r, q.next = q.next, commitRound{batches: empty}
	return r
}

// isCalled reports whether a round is about to begin, or waits for the disk.
func (q *commitQueue) isCalled() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.called
}

// callNext lets the next round begin.
func (q *commitQueue) callNext() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.called = len(q.next.batches) > 0
	if q.called {
		poke(q.wake)
	}
}

// await waits until a round is to begin. It returns false once ctx has ended.
func (q *commitQueue) await(ctx context.Context) bool {
	select {
	case <-ctx.Done():
		return false
	case <-q.wake:
		return true
	}
}

// settle runs a round, in the memory of an earlier round. REQUIRES: await has returned true.
func (q *commitQueue) settle(r *commitRound, log *slog.Logger) {
	runtime.Gosched() // the other connections that are ready join the round
	*r = q.take(r.batches[:0])
	_ = r.batches[0].commit.Wait() // settleAll meets the error again
	q.callNext()
	err := settleAll(r.batches)
	if err != nil {
		log.Error("what was written is not durable", "error", err)
	}
	clear(r.batches)
}

// hardenLocked makes a batch wait for a sync if the core asks for that. A partition's batches become durable in order, so a batch also
// waits while an earlier batch needs a sync.
func (p *partition) hardenLocked(b stored, asked bool) stored {
	if !asked && p.syncsUpTo <= p.durable.Load() {
		return b
	}
	if p.alone {
		b.commit = b.commit.Harden()
		return b
	}
	if asked {
		p.syncsUpTo = b.batch
	}
	b.commit, b.syncs = b.commit.HardenApart(), true
	return b
}

// whenFree calls fn on a goroutine of its own once the mutex is free, unless pending says that an earlier call still waits for it. The holder may be
// in a long step or reading from the disk, and the caller has other partitions to serve meanwhile.
func (p *partition) whenFree(pending *atomic.Bool, fn func() []stored) {
	if !pending.CompareAndSwap(false, true) {
		return
	}
	p.node.done.Go(func() {
		p.mu.Lock()
		pending.Store(false)
		batches := fn()
		p.mu.Unlock()
		p.node.commitWaiters.hand(batches)
	})
}

func poke(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
