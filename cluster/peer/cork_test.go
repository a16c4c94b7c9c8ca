package peer

import (
	"bytes"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
)

// The connections in memory are no plain sockets, like those with TLS. So Flush must leave them to the writers.
func TestCorkedMessagesShareOneWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, nodes := inMemory(t, 3, Limits{})
		from := nodes[0].links
		before := from.Stats()
		if !from.Cork() || from.Cork() {
			t.Fatal("only the first Cork must succeed")
		}
		for range 10 {
			for _, to := range nodes[1:] {
				from.Send(to.id, request(1, 0, 10))
			}
			synctest.Wait()
		}
		from.Flush()
		synctest.Wait()
		for i, s := range from.Stats() {
			if got, writes := nodes[i+1].count(), s.Writes-before[i].Writes; got != 10 || writes != 1 {
				t.Errorf("node %d has got %d messages in %d writes, want 10 in 1", s.ID, got, writes)
			}
		}
	})
}

func TestCorkHoldsNeitherPingsNorLargeMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, nodes := inMemory(t, 2, Limits{})
		from, to := nodes[0].links, nodes[1]
		from.Cork()
		for i, size := range []int{2 * packAbove, 2 * longAbove} {
			from.Send(to.id, request(1, 0, size))
			if synctest.Wait(); to.count() != i+1 {
				t.Errorf("a message of %d bytes is held back", size)
			}
		}
		time.Sleep(10 * time.Second)
		if events := nodes[0].take() + to.take(); events != "[][]" {
			t.Errorf("events %s", events)
		}
	})
}

// tightSocket takes room bytes at once, and further bytes after drained is closed.
type tightSocket struct {
	bytes.Buffer
	room    int
	drained chan struct{}
}

func (s *tightSocket) TryWrite(b []byte) int {
	n, _ := s.Buffer.Write(b[:min(len(b), s.room)])
	return n
}

func (s *tightSocket) Write(b []byte) (int, error) {
	<-s.drained
	return s.Buffer.Write(b)
}

func TestFlushWritesWithoutTheWriterAndNeverWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &Links{limits: Limits{}.withDefaults(), start: time.Now()}
		k, socket := newLink(l, Peer{ID: 2}), &tightSocket{room: 1000, drained: make(chan struct{})}
		k.out = &half{socket: socket, turn: make(chan struct{}, 1)}
		var want []byte
		round := func(m wire.Message) {
			want = wire.AppendFrame(want, m)
			l.Cork()
			k.send(m)
			l.Flush()
		}
		if round(request(1, 0, 10)); !bytes.Equal(socket.Bytes(), want) || len(k.wake) > 0 || k.stats().Queued > 0 {
			t.Fatalf("%d of %d bytes are written, with %d wake-ups: %+v", socket.Len(), len(want), len(k.wake), k.stats())
		}

		round(request(2, 0, 2000))
		cut := len(want)
		round(request(3, 0, 10)) // it must not get into the frame that is cut
		if len(k.out.turn) == 0 {
			t.Error("the turn is free within a frame")
		}
		close(socket.drained)
		l.owned.Wait()
		if !bytes.Equal(socket.Bytes(), want[:cut]) || !bytes.Equal(k.queue.open, want[cut:]) || len(k.wake) == 0 || k.writing {
			t.Errorf("%d bytes are written, want %d, and %d bytes for the writer: %+v", socket.Len(), cut, len(want)-cut, k.stats())
		}
	})
}

// The receiver reads nothing at first, so the socket fills up and some flushes are cut short.
func TestRoundsKeepTheOrderOfMessages(t *testing.T) {
	const senders, each = 4, 400
	a, b := pair(t, func(o *Options) { o.Limits.DownAfter = time.Minute })
	hold := make(chan struct{})
	b.mu.Lock()
	b.hold = hold
	b.mu.Unlock()
	var sending sync.WaitGroup
	for sender := range uint64(senders) {
		sending.Go(func() {
			for i := range uint64(each) {
				corked := a.links.Cork()
				if !a.links.Send(b.id, request(i*senders+sender, 0, 3000)) {
					t.Error("a message is refused")
				}
				if corked {
					a.links.Flush()
				}
			}
		})
	}
	sending.Wait()
	close(hold)
	b.await(t, "all messages", func() bool { return b.count() == senders*each })
	var next [senders]uint64
	for _, m := range b.got {
		id := m.Head().ID
		if id/senders != next[id%senders] {
			t.Fatalf("message %d of sender %d came, want %d", id/senders, id%senders, next[id%senders])
		}
		next[id%senders]++
	}
}
