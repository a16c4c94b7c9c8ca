package cluster

import (
	"context"
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"
)

// commitWaiters wait for the disk in place of goroutines that have deadlines to keep: those of connections, and the ticker. A sync takes far
// longer than a write of the log, so batches that need one have a queue of their own.
type commitWaiters struct{ writes, syncs *commitQueue }

func newCommitWaiters(partitions int) commitWaiters {
	return commitWaiters{newCommitQueue(partitions), newCommitQueue(partitions)}
}

// start gives the writes several goroutines, because each durable batch takes a step of its partition's core.
func (w commitWaiters) start(ctx context.Context, writers int, running *sync.WaitGroup, log *slog.Logger) {
	running.Go(func() { w.syncs.run(ctx, log) })
	for range writers {
		running.Go(func() { w.writes.run(ctx, log) })
	}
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

	mu      sync.Mutex
	batches []stored
	places  []int32 // by partition: 1 + its index in batches; 0: none
	called  bool    // a round is about to begin, or waits for the disk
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
	for _, b := range batches {
		switch place := &q.places[b.part.number]; {
		case *place == 0:
			q.batches = append(q.batches, b)
			*place = int32(len(q.batches))
		case b.batch > q.batches[*place-1].batch:
			q.batches[*place-1] = b
		}
	}
	if !q.called {
		q.called = true
		poke(q.wake)
	}
}

// take returns all queued batches, and keeps the empty slice for the next batches.
func (q *commitQueue) take(empty []stored) (round []stored) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, b := range q.batches {
		q.places[b.part.number] = 0
	}
	round, q.batches = q.batches, empty
	return round
}

// callNext lets the next round begin.
func (q *commitQueue) callNext() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.called = len(q.batches) > 0
	if q.called {
		poke(q.wake)
	}
}

func (q *commitQueue) run(ctx context.Context, log *slog.Logger) {
	var round []stored
	for {
		select {
		case <-ctx.Done():
			return
		case <-q.wake:
		}
		runtime.Gosched() // the other connections that are ready join the round
		round = q.take(round[:0])
		_ = round[0].commit.Wait() // settleAll meets the error again
		q.callNext()
		err := settleAll(round)
		if err != nil {
			log.Error("what was written is not durable", "error", err)
		}
		clear(round)
	}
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
