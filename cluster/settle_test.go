package cluster

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// gatedCommit becomes durable when it is closed.
type gatedCommit chan struct{}

func (c gatedCommit) Wait() error                { <-c; return nil }
func (c gatedCommit) Harden() object.Commit      { return c }
func (c gatedCommit) HardenApart() object.Commit { return c }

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
		if n := len(w.writes.next.batches); n != 2 {
			t.Errorf("%d batches wait for the next round, want one for each partition", n)
		}
		close(written)
		want("after the write", 4, 4, 0)
		close(synced)
		want("after the sync", 4, 4, 1)
	})
}

// slowSyncStore writes its log at once, but syncs it only when synced is done.
type slowSyncStore struct {
	*heldStore
	synced *heldCommit
}

type slowSyncCommit struct {
	object.Commit
	synced *heldCommit
}

func (c slowSyncCommit) HardenApart() object.Commit { return c.synced }

func (s slowSyncStore) Apply(ws []object.Write) (object.Commit, error) {
	c, err := s.heldStore.Apply(ws)
	return slowSyncCommit{c, s.synced}, err
}

func (s slowSyncStore) ApplyFreeing(ws []object.Write) (object.Commit, error) { return s.Apply(ws) }

func TestSyncDelaysOnlyItsPartition(t *testing.T) { synctest.Test(t, testSyncDelaysOnlyItsPartition) }

func testSyncDelaysOnlyItsPartition(t *testing.T) {
	store := slowSyncStore{newHeldStore(), &heldCommit{done: make(chan struct{})}}
	n, sent := amongSilent(t, store)
	release := sync.OnceFunc(func() { close(store.synced.done) })
	defer release()
	write := func(id uint64, partition int) wire.Message {
		row := object.KeyRow{Tombstone: object.Stamp{HLC: n.clock.Read(), Node: 2, Inc: 1}}
		m := &wire.Write{Header: n.view.Header(id), Slot: n.partitions.firstSlot(partition), Reason: wire.ReasonClient}
		m.Partition, m.Rows = uint16(partition), []wire.Row{{Ref: object.KeyRef{Name: []byte("k")}, Bytes: row.AppendRow(nil)}}
		return m
	}
	promise := &wire.Prepare{Header: n.view.Header(1), Ballot: wire.Ballot{Counter: 1, Node: 2, Inc: 1}}
	promise.Partition = 0
	eventually(t, "the link", inBackground(func() { n.Inbox().Receive(2, []wire.Message{promise, write(2, 0), write(3, 1)}, nil) }))
	for want := []uint64{3, 1, 2}; len(want) > 0; {
		m := eventually(t, "a reply", sent)
		if m.Kind() != wire.KindPromise && m.Kind() != wire.KindWriteReply {
			continue
		}
		if m.Head().ID != want[0] {
			t.Fatalf("the reply to request %d came, want %d", m.Head().ID, want[0])
		}
		want = want[1:]
		release()
	}
}
