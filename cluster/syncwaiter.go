package cluster

import (
	"slices"

	"github.com/rondokv/rondo/engine/object"
)

// syncWaiter is the commit waiter for batches that the core wants synced. A sync takes far longer than a write of the log, so neither
// links nor other partitions wait for it.
type syncWaiter struct {
	commitWaiter
	upTo []uint64 // by partition, under its mutex: the latest batch that needs a sync
}

// separateCommit is a commit that can be synced without delaying the store's other commits.
type separateCommit interface {
	// HardenApart is Harden, except that later commits do not wait for the sync.
	HardenApart() object.Commit
}

func newSyncWaiter(partitions int) *syncWaiter {
	return &syncWaiter{commitWaiter{wake: make(chan struct{}, 1), latest: make([]stored, partitions)}, make([]uint64, partitions)}
}

// hardenLocked makes a batch wait for a sync if the core asks for that. A partition's batches become durable in order, so a batch also
// waits while an earlier batch needs a sync. REQUIRES: the partition's mutex is held.
func (s *syncWaiter) hardenLocked(b stored, asked bool) stored {
	p := b.part
	if !asked && s.upTo[p.number] <= p.durable.Load() {
		return b
	}
	separate, ok := b.commit.(separateCommit)
	if !ok || p.alone {
		b.commit = b.commit.Harden()
		return b
	}
	if asked {
		s.upTo[p.number] = b.batch
	}
	b.commit, b.syncs = separate.HardenApart(), true
	return b
}

// handSyncs gives the batches that wait for a sync to the syncWaiter. It moves the other batches to the front, and returns them.
func handSyncs(batches []stored) []stored {
	kept := slices.IndexFunc(batches, func(b stored) bool { return b.syncs })
	if kept < 0 {
		return batches
	}
	for i := kept; i < len(batches); i++ {
		if !batches[i].syncs {
			batches[kept], batches[i] = batches[i], batches[kept]
			kept++
		}
	}
	s := batches[0].part.node.syncWaiter
	if taken := s.takeAll(batches[kept:]); !taken {
		for _, b := range batches[kept:] {
			s.take(b.part.number, b)
		}
	}
	return batches[:kept]
}
