package cluster

import (
	"bytes"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/health"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// slowKeyStore blocks reads of the key "slow" until release is closed.
type slowKeyStore struct {
	*heldStore
	release chan struct{}
}

func (s slowKeyStore) Get(dst, key []byte) ([]byte, error) {
	if bytes.Contains(key, []byte("slow")) {
		<-s.release
	}
	return s.heldStore.Get(dst, key)
}

// sentMessages keeps the messages that a node sends.
type sentMessages chan wire.Message

func (o sentMessages) Send(_ object.NodeID, m wire.Message) bool {
	select {
	case o <- m:
	default:
	}
	return true
}

// amongSilent makes node 1 of a ring of three, in which every node owns every partition and the others never answer.
func amongSilent(t *testing.T, store Store, changes ...func(*Options)) (*Node, sentMessages) {
	t.Helper()
	needVirtualTime(t)
	return newAmongSilent(t, store, changes...)
}

// amongSilentInRealTime is for a test that holds a partition's mutex: virtual time stands still while a goroutine waits for a mutex.
func amongSilentInRealTime(t *testing.T, store Store, changes ...func(*Options)) (*Node, sentMessages) {
	t.Helper()
	return newAmongSilent(t, store, append(changes, func(o *Options) { o.Timeout = time.Minute })...)
}

func newAmongSilent(t *testing.T, store Store, changes ...func(*Options)) (*Node, sentMessages) {
	t.Helper()
	r, err := ring.Build([]ring.Node{{ID: 1, Weight: 1}, {ID: 2, Weight: 1}, {ID: 3, Weight: 1}}, ring.Options{Replicas: 3, SlotsPerPartition: 512})
	if err != nil {
		t.Fatal(err)
	}
	sent := make(sentMessages, 1<<12)
	o := Options{Store: store, ID: 1, Inc: 7, SlotsPerPartition: 512, RaiseCeiling: raised, Member: &Member{Ring: r, Links: sent}}
	for _, change := range changes {
		change(&o)
	}
	n, err := newTestNode(o)
	if err != nil {
		t.Fatal(err)
	}
	confirmTime(n)
	saveAuditRecords(n)
	t.Cleanup(n.Close)
	return n, sent
}

func peerRead(n *Node, id uint64, partition int, key string) wire.Message {
	m := &wire.Read{Header: n.view.Header(id), Slot: n.partitions.firstSlot(partition), Keys: []wire.KeyRead{{Ref: object.KeyRef{Name: []byte(key)}}}}
	m.Partition = uint16(partition)
	return m
}

// expectReplies waits for the replies to some reads, in this order.
func (o sentMessages) expectReplies(t *testing.T, ids ...uint64) {
	t.Helper()
	for len(ids) > 0 {
		if m, ok := eventually(t, "a reply", o).(*wire.ReadReply); ok {
			if m.ID != ids[0] {
				t.Fatalf("the reply to read %d came, want %d", m.ID, ids[0])
			}
			ids = ids[1:]
		}
	}
}

func eventually[T any](t *testing.T, what string, c <-chan T) T {
	t.Helper()
	select {
	case v := <-c:
		return v
	case <-time.After(time.Minute):
		t.Fatalf("waited in vain for %s", what)
		panic("unreachable")
	}
}

// inBackground runs f, and closes the result when f has returned.
func inBackground(f func()) <-chan struct{} {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	return done
}

// blockedStep begins a read from a peer whose first step blocks, and waits until the link is detached.
func blockedStep(t *testing.T) (n *Node, sent sentMessages, release func()) {
	store := slowKeyStore{newHeldStore(), make(chan struct{})}
	n, sent = amongSilentInRealTime(t, store)
	n.busy.Receive(n.id, &wire.Notice{Header: wire.Header{Budget: 600_000}}) // so the backlog is not stuck, however slow the machine is
	detached := make(chan struct{})
	returned := inBackground(func() {
		ms := []wire.Message{peerRead(n, 1, 0, "slow"), peerRead(n, 2, 0, "k"), peerRead(n, 3, 1, "k")}
		n.Inbox().Receive(2, ms, func() { close(detached) })
	})
	released := false
	release = func() {
		if !released {
			released = true
			close(store.release)
			eventually(t, "the end of the detached call", returned)
		}
	}
	t.Cleanup(release)
	eventually(t, "the link to be detached", detached)
	sent.expectReplies(t, 3)
	return n, sent, release
}

// A long step delays neither its link nor other partitions. The messages of its own partition follow it in order.
func TestLongStepIsDetached(t *testing.T) {
	n, sent, release := blockedStep(t)
	eventually(t, "another link's read", inBackground(func() {
		n.Inbox().Receive(3, []wire.Message{peerRead(n, 4, 0, "k"), peerRead(n, 5, 2, "k")}, func() {})
	}))
	sent.expectReplies(t, 5)
	release()
	sent.expectReplies(t, 1, 2, 4)
	if n.partitions[0].backlog.Load() != nil {
		t.Error("the backlog has not ended")
	}
}

// When a backlog is stuck or the backlogs are full, a reader waits, and loses no message.
func TestReaderWaitsForBacklog(t *testing.T) {
	for name, prepare := range map[string]func(*Node){
		"stuck": func(n *Node) {
			n.partitions[0].backlog.Load().movedAt -= stuckAfter
			n.inbox.busy = health.NewBusy(n.view, n.ticker, n.links.Send, func() time.Duration { return 0 }) // no large step explains the delay
		},
		"full": func(n *Node) {
			n.partitions[0].backlog.Load().bytes += maxBacklogBytes
			n.inbox.bytes += maxBacklogBytes
		},
	} {
		t.Run(name, func(t *testing.T) {
			n, sent, release := blockedStep(t)
			n.inbox.mu.Lock()
			prepare(n)
			n.inbox.mu.Unlock()
			returned := inBackground(func() { n.Inbox().Receive(3, []wire.Message{peerRead(n, 4, 0, "k")}, func() {}) })
			select {
			case <-returned:
				t.Error("the reader went on")
			case <-time.After(10 * time.Duration(detachAfter)):
			}
			release()
			eventually(t, "the reader", returned)
			sent.expectReplies(t, 1, 2, 4)
		})
	}
}

// A reader that waits for the disk goes on once a large step explains the wait.
func TestReaderPassesABusyStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newHeldStore()
		n, _ := amongSilent(t, store)
		defer store.Release()
		synctest.Wait()
		store.held = true
		small := largeWrite(n).(*wire.Write)
		small.Rows, small.Slot, small.Partition = small.Rows[:1], n.partitions.firstSlot(1), 1
		var detached atomic.Bool
		go n.Inbox().Receive(3, []wire.Message{small}, func() { detached.Store(true) })
		if time.Sleep(time.Second); detached.Load() {
			t.Error("the disk hangs, and the link goes on")
		}
		go n.Receive(2, []wire.Message{largeWrite(n)})
		if time.Sleep(100 * time.Millisecond); !detached.Load() {
			t.Error("the link waits behind a large batch")
		}
		n.Inbox().Receive(3, []wire.Message{small}, func() { t.Error("a reader of a busy node waited for the disk") })
	})
}

// Neither a commit waiter nor the handling of a standstill waits for a partition that is in a long step.
func TestOthersPassALongStep(t *testing.T) {
	n, _, _ := blockedStep(t)
	p := &n.partitions[0]
	p.holds.Store(true)
	eventually(t, "the commit waiter", inBackground(func() { p.settled(new(instant), 0, nil) }))
	eventually(t, "the standstill", inBackground(func() { n.ticker.Standstill.Check(n.Time() + 1000*timing.Millisecond) }))
}

func (sentMessages) Linked(object.NodeID) bool                        { return true }
func (sentMessages) Crowded(object.NodeID) bool                       { return false }
func (sentMessages) TakesLong(object.NodeID, int, time.Duration) bool { return true }
