package cluster

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/engine/object"
)

// gatedCommit becomes durable when it is closed.
type gatedCommit chan struct{}

func (c gatedCommit) Wait() error           { <-c; return nil }
func (c gatedCommit) Harden() object.Commit { return c }

func TestRoundsOfCommitWaiters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		parts := make([]partition, 3)
		for i := range parts {
			parts[i].number = i
		}
		want := func(when string, durable ...uint64) {
			t.Helper()
			synctest.Wait()
			for i := range parts {
				if got := parts[i].durable.Load(); got != durable[i] {
					t.Errorf("%s: partition %d is durable up to %d, want %d", when, i, got, durable[i])
				}
			}
		}
		w := newCommitWaiters(len(parts))
		var running sync.WaitGroup
		defer running.Wait()
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		w.start(ctx, 2, &running, slog.New(slog.DiscardHandler))

		written, synced := make(gatedCommit), make(gatedCommit)
		w.hand([]stored{{part: &parts[2], commit: synced, batch: 1, syncs: true}, {part: &parts[0], commit: written, batch: 1}})
		want("before the write", 0, 0, 0)
		for _, batch := range []uint64{2, 4, 3} {
			w.hand([]stored{{part: &parts[0], commit: written, batch: batch}, {part: &parts[1], commit: written, batch: batch}})
		}
		want("while the disk hangs", 0, 0, 0)
		if n := len(w.writes.batches); n != 2 {
			t.Errorf("%d batches wait for the next round, want one for each partition", n)
		}
		close(written)
		want("after the write", 4, 4, 0)
		close(synced)
		want("after the sync", 4, 4, 1)
	})
}
