package cluster

import (
	"context"
	"log/slog"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
)

// commitWaiters wait for the disk in place of goroutines that have deadlines to keep: those of connections, and the ticker. Each
// has a share of the partitions. Its work is bounded: it waits only for the latest batch of each partition, because a store makes
// them durable in order.
type commitWaiters []commitWaiter

type commitWaiter struct {
	wake chan struct{} // there is a batch to wait for

	mu      sync.Mutex
	latest  []stored // by partition; batch 0: none
	waiting []int    // which of latest
	bundled []stored // of any partition
}

// maxBundledBatches limits commitWaiter.bundled. Further batches go to the commit waiters of their partitions.
const maxBundledBatches = 4096

// newCommitWaiters makes one commit waiter for each processor, because each durable batch takes a step of its partition's core.
func newCommitWaiters(partitions int) commitWaiters {
	s := make(commitWaiters, min(runtime.GOMAXPROCS(0), partitions))
	for i := range s {
		s[i] = commitWaiter{wake: make(chan struct{}, 1), latest: make([]stored, (partitions+len(s)-1)/len(s))}
	}
	return s
}

// hand gives batches to the commit waiters. It does not wait. The batches of a bundle stay together, so that they share one wait, and their
// messages one envelope.
func (s commitWaiters) hand(batches []stored) {
	batches = handSyncs(batches)
	if len(batches) > 1 && slices.ContainsFunc(batches, func(b stored) bool { return b.bundled }) {
		if taken := s[batches[0].part.number%len(s)].takeAll(batches); taken {
			return
		}
	}
	for _, b := range batches {
		s[b.part.number%len(s)].take(b.part.number/len(s), b)
	}
}

func (s *commitWaiter) take(at int, b stored) {
	s.mu.Lock()
	if s.latest[at].batch == 0 {
		s.waiting = append(s.waiting, at)
	}
	if b.batch > s.latest[at].batch {
		s.latest[at] = b
	}
	s.mu.Unlock()
	poke(s.wake)
}

func (s *commitWaiter) takeAll(batches []stored) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.bundled)+len(batches) > maxBundledBatches {
		return false
	}
	s.bundled = append(s.bundled, batches...)
	poke(s.wake)
	return true
}

// next moves all waiting batches to batches.
func (s *commitWaiter) next(batches []stored) []stored {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, at := range s.waiting {
		batches = append(batches, s.latest[at])
		s.latest[at] = stored{}
	}
	batches = append(batches, s.bundled...)
	clear(s.bundled)
	s.waiting, s.bundled = s.waiting[:0], s.bundled[:0]
	return batches
}

// run is the goroutine of a commit waiter.
func (s *commitWaiter) run(ctx context.Context, log *slog.Logger) {
	var batches []stored
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.wake:
		}
		for batches = s.next(batches[:0]); len(batches) > 0; batches = s.next(batches[:0]) {
			err := settleAll(batches)
			if err != nil {
				log.Error("what was written is not durable", "error", err)
			}
			clear(batches)
		}
	}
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
