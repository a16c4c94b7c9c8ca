package cluster

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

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

func TestOnlyABusyNodeRestsBetweenSyncs(t *testing.T) {
	const took = time.Millisecond
	var pace syncPace
	restAfterMany := func(requests int) (rest time.Duration) {
		for range 10 * averagedSyncs {
			rest = pace.restAfter(requests, took)
		}
		return rest
	}
	if rest := restAfterMany(busySyncRequests); rest != 0 {
		t.Errorf("a node with few requests rests for %v", rest)
	}
	if rest := restAfterMany(2 * busySyncRequests); rest != restPerSync*took {
		t.Errorf("a busy node rests for %v", rest)
	}
	if rest := pace.restAfter(1, time.Minute); rest != longestSyncRest {
		t.Errorf("a busy node rests for %v after one stalled sync with one request", rest)
	}
	restAfterMany(1000)
	for range 2 * averagedSyncs {
		pace.restAfter(1, took)
	}
	if rest := pace.restAfter(1, took); rest != 0 {
		t.Errorf("a node still rests for %v after a burst has ended", rest)
	}
}

// batchReply is a syncedReply that waits for one batch.
type batchReply struct {
	part  *partition
	batch uint64
	sent  atomic.Int32
}

func (r *batchReply) due() bool { return r.part.durable.Load() >= r.batch }
func (r *batchReply) send()     { r.sent.Add(1) }

func TestSyncedRepliesFollowTheirSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var part, other partition
		w := newCommitWaiters(1)
		var running sync.WaitGroup
		defer running.Wait()
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		w.start(ctx, 1, &running, slog.New(slog.DiscardHandler))

		// No sync will settle the batch of the last reply, so that reply must not stay.
		replies := []*batchReply{{part: &part, batch: 1}, {part: &part, batch: 2}, {part: &other, batch: 1}}
		want := func(when string, sent ...int32) {
			t.Helper()
			synctest.Wait()
			for i, r := range replies {
				if got := r.sent.Load(); got != sent[i] {
					t.Errorf("%s: reply %d was sent %d times", when, i, got)
				}
			}
		}
		syncs := []gatedCommit{make(gatedCommit), make(gatedCommit)}
		for i, commit := range syncs {
			w.hand([]stored{{part: &part, commit: commit, batch: replies[i].batch, syncs: true}})
			w.replies.add(replies[i])
			want("before the syncs", 0, 0, 0)
		}
		w.replies.add(replies[2])
		close(syncs[0])
		want("after the first sync", 1, 0, 0)
		close(syncs[1])
		want("after the second sync", 1, 1, 1)
		w.replies.add(replies[2])
		want("without a sync", 1, 1, 2)
	})
}

// The sweeper's batch needs no sync, but it must not make an earlier vote count as durable.
func TestSweptRowsWaitForAnEarlierSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := slowSyncStore{newHeldStore(), &heldCommit{done: make(chan struct{})}}
		n, _ := amongSilent(t, store)
		defer close(store.synced.done)
		promise := &wire.Prepare{Header: n.view.Header(1), Ballot: wire.Ballot{Counter: 1, Node: 2, Inc: 1}}
		promise.Partition = 0
		n.Inbox().Receive(2, []wire.Message{promise}, nil)

		p := &n.partitions[0]
		key := object.AppendRowKey(nil, n.prefetcher.secret, 0, object.KeyRef{Name: []byte("k")}, []byte("\x01f"))
		p.mu.Lock()
		vote := p.syncsUpTo
		wait, err := p.StoreLocked([]object.Write{{Key: key}})
		p.mu.Unlock()
		if err != nil {
			t.Fatal(err)
		}
		inBackground(func() { _ = wait() })
		synctest.Wait()
		if durable := p.durable.Load(); durable >= vote {
			t.Errorf("batch %d counts as durable before the sync of batch %d", durable, vote)
		}
	})
}
