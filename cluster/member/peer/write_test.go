package peer

import (
	"net"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
)

// The first sender of a burst wakes the writer, which must let the other senders go first. Go resumes a goroutine that has yielded at every
// 61st turn, so some bursts take two writes.
func TestBurstSharesWrites(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		const bursts, senders = 100, 10
		_, nodes := inMemory(t, 2, Limits{})
		from, to := nodes[0].links, nodes[1]
		before := from.Stats()[0].Writes
		for range bursts {
			begin := make(chan struct{})
			for range senders {
				go func() {
					<-begin
					from.Send(to.id, request(1, 0, 10))
				}()
			}
			synctest.Wait()
			close(begin)
			synctest.Wait()
		}
		if writes := from.Stats()[0].Writes - before; to.count() != bursts*senders || writes > bursts*7/4 {
			t.Errorf("%d of %d messages arrived, in %d writes for %d bursts", to.count(), bursts*senders, writes, bursts)
		}
	})
}

// The clock stands still during synctest.Wait, so a message that waited for a timer would not arrive.
func TestLoneMessageWaitsForNoTimer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, nodes := inMemory(t, 2, Limits{})
		for sent := 1; sent <= 3; sent++ {
			nodes[0].links.Send(nodes[1].id, request(1, 0, 10))
			if synctest.Wait(); nodes[1].count() != sent {
				t.Fatalf("%d of %d messages arrived", nodes[1].count(), sent)
			}
		}
	})
}

// TestDetachedCalls: while detached calls of the handler go on, later messages arrive and the link stays up.
func TestDetachedCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, nodes := inMemory(t, 2, Limits{})
		a, b := nodes[0], nodes[1]
		b.hold, b.detaches = make(chan struct{}), true
		defer close(b.hold)
		for id := uint64(1); id <= 6; id += 2 {
			a.links.Send(2, request(id, 0, 10))
			a.links.Send(2, long(id+1, 1_000_000))
			synctest.Wait()
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if e := a.take(); e != "[]" || b.count() != 6 {
			t.Errorf("events %s, %d of 6 messages", e, b.count())
		}
		if s := b.links.Stats()[0]; s.Held != 0 {
			t.Errorf("bytes are still counted: %+v", s)
		}
	})
}

func long(id uint64, size int) *wire.Forward {
	return &wire.Forward{Header: wire.Header{ID: id, Asker: 1}, Body: noise(size)}
}

// TestShortPassesLong: messages that are sent while a long one is on its way to a slow peer arrive before it.
func TestShortPassesLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, nodes := inMemory(t, 2, Limits{})
		a, b := nodes[0], nodes[1]
		net.set(net.stuck, 1, 2, true)
		a.links.Send(2, long(1, 3_000_000))
		synctest.Wait()
		for id := uint64(2); id < 5; id++ {
			a.links.Send(2, request(id, 0, 10))
		}
		a.links.Send(2, long(5, 1_000_000))
		net.set(net.stuck, 1, 2, false)
		synctest.Wait()
		var ids []uint64
		for _, m := range b.got {
			ids = append(ids, m.Head().ID)
		}
		if len(ids) != 5 || ids[0] != 2 || ids[1] != 3 || ids[2] != 4 || ids[3] != 1 || ids[4] != 5 {
			t.Errorf("came in the order %v", ids)
		}
		if s, r := a.links.Stats()[0], b.links.Stats()[0]; s.Queued != 0 || r.Held != 0 || r.Received != 5 {
			t.Errorf("sender %+v, receiver %+v", s, r)
		}
	})
}

// TestLongInHand: while a node handles a long message, the link stays up. If that takes too long, the link goes down, since the
// disk hangs.
func TestLongInHand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, nodes := inMemory(t, 2, Limits{})
		a, b := nodes[0], nodes[1]
		b.hold = make(chan struct{})
		a.links.Send(2, long(1, 1_000_000))
		synctest.Wait()
		if s := b.links.Stats()[0]; s.Held < 1_000_000 {
			t.Errorf("not counted while the handler has it: %+v", s)
		}
		time.Sleep(5 * time.Second)
		synctest.Wait()
		if e := a.take(); e != "[]" {
			t.Errorf("after 5 s: %s", e)
		}
		within(t, 10*time.Second, "down", a.has("down 2"))
		close(b.hold)
		b.mu.Lock()
		b.hold = nil
		b.mu.Unlock()
		within(t, 5*time.Second, "up", a.has("up 2"))
		if s := b.links.Stats()[0]; s.Held != 0 {
			t.Errorf("%+v", s)
		}
	})
}

// TestLongBound: if a peer sends long messages faster than the node handles them, those beyond the bound are dropped, and other
// messages are not delayed.
func TestLongBound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, nodes := inMemory(t, 2, Limits{LongBytes: 1 << 20})
		a, b := nodes[0], nodes[1]
		hold := make(chan struct{})
		b.hold = hold
		for id := uint64(1); id < 5; id++ {
			a.links.Send(2, long(id, 600_000))
			synctest.Wait()
		}
		b.mu.Lock()
		b.hold = nil
		b.mu.Unlock()
		a.links.Send(2, request(9, 0, 10))
		synctest.Wait()
		if s := b.links.Stats()[0]; s.Held > 1<<20 || s.Unheld != 3 || b.count() != 2 {
			t.Errorf("%d came, %+v", b.count(), s)
		}
		close(hold)
		synctest.Wait()
		a.links.Send(2, long(10, 2_000_000)) // a single message may exceed the bound
		synctest.Wait()
		if s := b.links.Stats()[0]; s.Held != 0 || b.count() != 3 {
			t.Errorf("%d came, %+v", b.count(), s)
		}
	})
}

// TestBrokenLong: a link that breaks in the middle of a long message leaves nothing behind at either end.
func TestBrokenLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, nodes := inMemory(t, 2, Limits{})
		a := nodes[0]
		net.set(net.stuck, 1, 2, true)
		a.links.Send(2, long(1, 3_000_000))
		synctest.Wait()
		a.links.Send(2, long(2, 3_000_000))
		if s := a.links.Stats()[0]; s.Queued < 5_000_000 {
			t.Errorf("not counted while it waits: %+v", s)
		}
		net.sever()
		net.set(net.stuck, 1, 2, false)
		within(t, 5*time.Second, "a new link", func() bool { s := a.links.Stats()[0]; return s.Connects == 2 && s.Up })
		if s := a.links.Stats()[0]; s.Queued != 0 || s.Lost != 2 {
			t.Errorf("%+v", s)
		}
	})
	k := newLink(&Links{handler: &node{}, start: time.Now(), limits: Limits{}.withDefaults()}, Peer{ID: 2})
	far, near := net.Pipe()
	k.in = &half{conn: near, raw: near}
	ended := make(chan error)
	go func() { ended <- newReader(k, k.in).run() }()
	c := cutter{rest: noise(1_000_000)}
	write(t, far, c.append(nil))
	write(t, far, c.append(nil)[:9]) // read after the piece before it was handled
	if held := k.held.Load(); held != 1_000_000 {
		t.Errorf("%d bytes are counted of a message that is coming", held)
	}
	_ = far.Close()
	if err := <-ended; err != nil || k.held.Load() != 0 {
		t.Errorf("%d bytes are counted after the end: %v", k.held.Load(), err)
	}
}

// TestTakesLong: it is known in advance whether a long message would arrive in time.
func TestTakesLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, nodes := inMemory(t, 2, Limits{LongBytes: 4 << 20})
		a := nodes[0].links
		if !a.TakesLong(2, 100<<20, time.Millisecond) || !a.TakesLong(7, 1, 0) {
			t.Error("refused though nothing waits and nobody knows how fast it is")
		}
		net.set(net.stuck, 1, 2, true)
		a.Send(2, long(1, 3<<20))
		if a.TakesLong(2, 2<<20, time.Hour) || !a.TakesLong(2, 1<<19, time.Hour) {
			t.Error("the bound is not kept")
		}
		if a.Send(2, long(2, 2<<20)) || a.Crowded(2) {
			t.Error("sent beyond the bound, or others are refused for it")
		}
		time.Sleep(500 * time.Millisecond)
		net.set(net.stuck, 1, 2, false)
		synctest.Wait()
		if a.TakesLong(2, 12<<20, time.Second) || !a.TakesLong(2, 3<<20, time.Second) {
			t.Error("3 MiB took half a second, and that is not known")
		}
		time.Sleep(time.Minute)
		if !a.TakesLong(2, 12<<20, time.Second) {
			t.Error("it is remembered for ever")
		}
	})
}
