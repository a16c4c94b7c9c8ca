package cluster

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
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
	c, began := townCall("SET", 5*512, quorum.All), time.Now()
	if c.FixedDeadline = fixed; fixed {
		c.Deadline = n.Time() + n.timeout
	}
	n.Start(c)
	n.Finish([]*Call{c})
	var timeout *TimeoutError
	var unavailable *UnavailableError
	if !errors.As(c.Err, &timeout) && !errors.As(c.Err, &unavailable) {
		t.Errorf("the write ended with %v", c.Err)
	}
	return time.Since(began)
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
		notices := 0
		for len(sent) > 0 {
			if m, ok := (<-sent).(*wire.Notice); ok && m.What == dynamo.NoticeBusy {
				notices++
			}
		}
		if notices < 2*40 || notices > 2*60 {
			t.Errorf("%d notices to two peers in five seconds", notices)
		}
		if took := smallCall(t, n, false); took > DefaultTimeout {
			t.Errorf("the disk hangs, and a write waited for %v", took)
		}
	})
}

// fullStore takes no batch while room is an open channel.
type fullStore struct {
	*heldStore
	room chan struct{}
}

func (s *fullStore) Apply(ws []object.Write) (object.Commit, error) {
	if s.room != nil {
		<-s.room
	}
	return s.heldStore.Apply(ws)
}

// A large batch that is durable makes the node busy only while later batches wait for room.
func TestFullWriteBufferMakesTheNodeBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &fullStore{heldStore: newHeldStore()}
		n, _ := amongSilent(t, store)
		n.Receive(2, []wire.Message{largeWrite(n)})
		if time.Sleep(time.Second); n.busy.Self() {
			t.Error("busy although nothing waits")
		}
		synctest.Wait()
		store.room = make(chan struct{})
		defer close(store.room)
		go func() { // without the mutex, which would stop the test's clock
			waiting := partition{node: n, meter: stepMeter{on: true}}
			if _, err := waiting.applyLocked(nil, false); err != nil {
				t.Error(err)
			}
		}()
		if time.Sleep(100 * time.Millisecond); !n.busy.Self() {
			t.Error("not busy although a batch waits for room")
		}
		if time.Sleep(10 * time.Second); n.busy.Self() {
			t.Error("still busy long after the large batch")
		}
	})
}

// A peer is busy for as long as it says so.
func TestBusyPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _ := amongSilent(t, newHeldStore())
		notice := &wire.Notice{Header: n.view.Header(0), What: dynamo.NoticeBusy}
		notice.Budget = 1500
		n.Receive(2, []wire.Message{notice})
		if took := smallCall(t, n, false); took < 1400*time.Millisecond || took > 1500*time.Millisecond {
			t.Errorf("the write waited for %v", took)
		}
	})
}

// A step counts the rows that it reads, whichever way it reads them.
func TestReadingMakesAStepLarge(t *testing.T) {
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
