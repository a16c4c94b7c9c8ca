package cluster

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/sickness"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/coretest"
	"github.com/rondokv/rondo/test/memstore"
)

// largeWrite is a peer's write of so many fields that a node may take five seconds for it.
func largeWrite(n *Node) wire.Message {
	m := &wire.Write{Header: n.view.Header(1), Reason: wire.ReasonClient}
	e := object.ElementRow{Stamp: object.Stamp{HLC: m.HLC, Node: 2, Inc: 1}}
	for i := range 25_000 {
		sub := fmt.Appendf([]byte{object.SubHashField}, "%05d", i)
		m.Rows = append(m.Rows, wire.Row{Ref: object.KeyRef{Name: []byte("h")}, Sub: sub, Bytes: e.AppendWireRow(nil)})
	}
	return m
}

// smallCall runs a write that waits for silent nodes. It returns after how long it timed out.
func smallCall(t *testing.T, n *Node, fixed bool) time.Duration {
	t.Helper()
	c, began := textCall("SET", 5*512, quorum.All), time.Now()
	if c.FixedDeadline = fixed; fixed {
		c.Deadline = n.Time() + n.timeout
	}
	n.Start(c)
	n.Finish([]*Call{c})
	var timeout *request.TimeoutError
	var unavailable *quorum.UnavailableError
	if !errors.As(c.Err, &timeout) && !errors.As(c.Err, &unavailable) {
		t.Errorf("the write ended with %v", c.Err)
	}
	return time.Since(began)
}

// busyNotices takes all sent messages, and counts the notices that the node is busy.
func busyNotices(sent sentMessages) (notices int) {
	for len(sent) > 0 {
		if m, ok := (<-sent).(*wire.Notice); ok && m.What == local.NoticeBusy {
			notices++
		}
	}
	return notices
}

// While a large batch is on its way to the disk, the node notifies its peers, and its operations wait. If the disk hangs, both end.
func TestLargeBatchMakesTheNodeBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newHeldStore()
		n, sent := amongSilent(t, store)
		defer store.Release()
		synctest.Wait()
		store.held = true
		go n.Receive(2, []wire.Message{largeWrite(n)})
		synctest.Wait()
		if took := smallCall(t, n, true); took > DefaultTimeout {
			t.Errorf("a fixed deadline moved: %v", took)
		}
		if took := smallCall(t, n, false); took < 4*time.Second || took > 6*time.Second {
			t.Errorf("the write waited for %v", took)
		}
		if notices := busyNotices(sent); notices < 2*40 || notices > 2*60 {
			t.Errorf("%d notices to two peers in five seconds", notices)
		}
		if took := smallCall(t, n, false); took > DefaultTimeout {
			t.Errorf("the disk hangs, and a write waited for %v", took)
		}
	})
}

// stalledStore has a write stall from the time that it holds.
type stalledStore struct{ atomic.Pointer[time.Time] }

func (s *stalledStore) begin() { s.Store(new(time.Now())) }

func (s *stalledStore) connect(o *Options) {
	o.Engine = stalledEngine{memstore.Engine{Rows: o.Store}, s}
}

type stalledEngine struct {
	memstore.Engine
	store *stalledStore
}

func (e stalledEngine) WriteStall() time.Duration {
	if began := e.store.Load(); began != nil {
		return time.Since(*began)
	}
	return 0
}

// A large batch that is durable explains delays only while later batches wait for room.
func TestFullWriteBufferMakesTheNodeBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stall stalledStore
		n, _ := amongSilent(t, newHeldStore(), stall.connect)
		n.Receive(2, []wire.Message{largeWrite(n)})
		if time.Sleep(time.Second); n.busy.Self() {
			t.Error("busy although nothing waits")
		}
		stall.begin()
		if time.Sleep(100 * time.Millisecond); !n.busy.Self() || !n.busy.Large() {
			t.Error("not busy although a batch waits for room")
		}
		if time.Sleep(12 * time.Second); n.busy.Self() {
			t.Error("still busy long after the large batch")
		}
	})
}

// On a saturated disk, one sync can take longer than the clock's ceiling lasts.
func TestOperationsWaitForTheCeilingDuringAStall(t *testing.T) {
	for name, stamp := range map[string]func(*Node) bool{
		"write": func(n *Node) bool {
			c := textCall("SET", 5*512, quorum.All)
			n.Start(c)
			n.Finish([]*Call{c})
			return !errors.Is(c.Err, request.ErrClockCeiling)
		},
		"transaction": func(n *Node) bool {
			_, ok := n.coordinator.Host.Tick(0, 1)
			return ok
		},
	} {
		for _, stalled := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				var stall stalledStore
				synced := make(chan struct{})
				var slow atomic.Bool
				n, _ := amongSilent(t, newHeldStore(), stall.connect, func(o *Options) {
					o.RaiseCeiling = func(object.HLC) error {
						if slow.Load() {
							<-synced
						}
						return nil
					}
				})
				time.Sleep(2 * hlc.Ahead)
				slow.Store(true)
				if stalled {
					stall.begin()
				}
				time.AfterFunc(3*time.Second, func() { close(synced) })
				if got := stamp(n); got != stalled {
					t.Errorf("%s: got a stamp: %t; stalled: %t", name, got, stalled)
				}
				<-synced
			})
		}
	}
}

// Small writes can come faster than the disk takes them. Operations then wait for the flush, unless it never ends.
func TestWriteStallMakesTheNodeBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stall stalledStore
		n, sent := amongSilent(t, newHeldStore(), stall.connect)
		stall.begin()
		time.Sleep(time.Second)
		if n.busy.Large() {
			t.Error("the stall would hide a slow disk from the detection of sick nodes")
		}
		if busyNotices(sent) == 0 {
			t.Error("the peers were not notified")
		}
		if took := smallCall(t, n, false); took < 9*time.Second || took > 11*time.Second {
			t.Errorf("the write waited for %v", took)
		}
		if took := smallCall(t, n, false); took > DefaultTimeout {
			t.Errorf("the disk hangs, and a write waited for %v", took)
		}
	})
}

// A peer learns of a stall, but not of other work that makes a node busy, and forgets the stall soon.
func TestPeersLearnOfAWriteStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stall stalledStore
		n, sent := amongSilent(t, newHeldStore(), stall.connect)
		peer, _ := amongSilent(t, newHeldStore())
		relay := func() (own, peers bool) {
			time.Sleep(300 * time.Millisecond)
			for len(sent) > 0 {
				if m, ok := (<-sent).(*wire.Notice); ok {
					peer.Receive(2, []wire.Message{m})
				}
			}
			return n.busy.AnyStall(), peer.busy.AnyStall()
		}
		n.busy.Progress(0)
		if own, peers := relay(); own || peers || peer.busy.Until(2) == 0 {
			t.Errorf("during a script: %v and %v", own, peers)
		}
		stall.begin()
		n.ticker.Need(0)
		if own, peers := relay(); !own || !peers {
			t.Errorf("during a stall: %v and %v", own, peers)
		}
		time.Sleep(300 * time.Millisecond)
		if peer.busy.AnyStall() {
			t.Error("the stall counts without further notices")
		}
	})
}

func TestNobodyWaitsForTheStallOfASickNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stall stalledStore
		n, _ := amongSilent(t, newHeldStore(), stall.connect, func(o *Options) { o.Peers = coretest.Peers(slowSelf) })
		stall.begin()
		time.Sleep(time.Second)
		if n.busy.Self() {
			t.Error("the sick node is busy")
		}
	})
}

// slowSelf is gossip by which node 1 has a slow disk.
func slowSelf(id object.NodeID) local.Peer {
	if id == 1 {
		return local.Peer{Alive: true, Sickness: sickness.DiskSlow}
	}
	return local.Peer{Alive: true}
}

// A peer is busy for as long as it says so.
func TestBusyPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _ := amongSilent(t, newHeldStore())
		notice := &wire.Notice{Header: n.view.Header(0), What: local.NoticeBusy}
		notice.Budget = 1500
		n.Receive(2, []wire.Message{notice})
		if took := smallCall(t, n, false); took < 1400*time.Millisecond || took > 1500*time.Millisecond {
			t.Errorf("the write waited for %v", took)
		}
	})
}

// A step counts the rows that it reads, whichever way it reads them.
func TestReadingMakesAStepLarge(t *testing.T) { synctest.Test(t, testReadingMakesAStepLarge) }

func testReadingMakesAStepLarge(t *testing.T) {
	store := newHeldStore()
	n, _ := amongSilent(t, store)
	n.Receive(2, []wire.Message{largeWrite(n)})
	p, all := &n.partitions[0], func(_, _ []byte) bool { return true }
	for name, read := range map[string]func() error{
		"Scan":     func() error { return p.Scan(nil, []byte{0xff}, all) },
		"ScanBack": func() error { return p.ScanBack(nil, []byte{0xff}, all) },
		"Get": func() (err error) {
			for i := 0; i < 5000 && err == nil; i++ {
				_, err = p.Get(nil, []byte("none"))
			}
			return err
		},
	} {
		p.mu.Lock()
		p.enterLocked()
		if err := read(); err != nil || p.meter.large == nil {
			t.Errorf("%s: the step is not large: %v", name, err)
		}
		p.leaveLocked()
		p.mu.Unlock()
	}
}
