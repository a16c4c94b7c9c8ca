package cluster

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/maintain"
	"github.com/rondokv/rondo/cluster/operation/recovery"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/route"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// silent makes a node of a ring of three whose other nodes are alive but never answer.
func silent(t *testing.T, store Store, replicas int, timeout time.Duration, raise func(object.HLC) error) *Node {
	t.Helper()
	n := silentWithoutTime(t, store, replicas, timeout, raise)
	confirmTime(n)
	saveAuditRecords(n)
	return n
}

// silentWithoutTime is silent for a new member that has not learned the time yet.
func silentWithoutTime(t *testing.T, store Store, replicas int, timeout time.Duration, raise func(object.HLC) error) *Node {
	t.Helper()
	r, err := ring.Build([]ring.Node{{ID: 1, Weight: 1}, {ID: 2, Weight: 1}, {ID: 3, Weight: 1}}, ring.Options{Replicas: replicas, SlotsPerPartition: 512})
	if err != nil {
		t.Fatal(err)
	}
	n, err := newTestNode(Options{
		Store: store, ID: 1, Inc: 7, SlotsPerPartition: 512, RaiseCeiling: raise, Timeout: timeout,
		Member: &Member{Ring: r, Links: void{}},
	})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func raised(object.HLC) error { return nil }

func textCall(verb string, slot object.Slot, level quorum.Level) *Call {
	l := quorum.Choice{Level: level}
	return &Call{Request: request.Request{
		Op: &textOp{verb: verb, key: "k", value: "v"}, Slot: slot, Write: verb != "GET", ReadLevel: l, WriteLevel: l,
	}}
}

// TestDeadlineWhileTheDiskHangs: a call may wait for other nodes, its own commit, or a write that it saw. In each case its client
// gets an answer by the deadline, and the node works again when the disk does.
func TestDeadlineWhileTheDiskHangs(t *testing.T) {
	for _, replicas := range []int{3, 1} {
		synctest.Test(t, func(t *testing.T) {
			store := newHeldStore()
			n := silent(t, store, replicas, 0, raised)
			defer n.Close()
			defer store.Release()
			store.held = true
			held := 0
			for slot := object.Slot(0); slot < object.SlotCount; slot += 512 {
				for _, verb := range []string{"SET", "GET", "INCR", "GET"} {
					c, began := textCall(verb, slot, quorum.One), time.Now()
					n.Start(c)
					n.Finish([]*Call{c})
					var timeout *request.TimeoutError
					took, late := time.Since(began), errors.As(c.Err, &timeout)
					if took > DefaultTimeout || !late && (c.Err != nil || verb != "GET") {
						t.Errorf("%d replicas: slot %d: %s: %v after %v", replicas, slot, verb, c.Err, took)
					}
					if late && c.Seq > 0 {
						held++
					}
					c.Reset()
				}
			}
			if held == 0 {
				t.Error("no answer was held back for the disk")
			}
			store.mu.Lock()
			store.held = false
			store.mu.Unlock()
			store.Release()
			synctest.Wait()
			served := 0
			for slot := object.Slot(0); slot < object.SlotCount; slot += 512 {
				c := textCall("SET", slot, quorum.One)
				n.Start(c)
				n.Finish([]*Call{c})
				if c.Err == nil {
					served++
				}
			}
			if served == 0 {
				t.Error("nothing is served when the disk works again")
			}
		})
	}
}

// clientRead makes a read recoverable.
type clientRead struct {
	*textOp
	request.NoRenewal
}

func (clientRead) Abandoned() bool        { return false }
func (r clientRead) Needs() request.Needs { return request.Needs{Forward: r, Recovery: r} }

// A read has seen a write that does not become durable. Another replica answers it.
func TestReadLeavesADiskThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, links := newHeldStore(), new(servingLinks)
		n, _ := amongSilent(t, store, func(o *Options) { o.Links = links })
		defer store.Release()
		links.node, store.held = n, true
		slot := firstSlotWhere(n, true)
		write, read, op := textCall("SET", slot, quorum.One), textCall("GET", slot, quorum.One), parseTextOp("GET k")
		read.Op, read.Route.Path = clientRead{textOp: op}, route.Quorum
		for _, c := range []*Call{write, read} {
			n.Start(c)
			n.Finish([]*Call{c})
		}
		if write.Err == nil || recovery.Transient(write.Err) || read.Err != nil || op.reply != "1" {
			t.Errorf("the write has got %v, and the read %q, %v", write.Err, op.reply, read.Err)
		}
	})
}

// TestDeadlineWhileTheCeilingHangs: an operation for which the clock has no room is refused by its deadline, with nothing done.
func TestDeadlineWhileTheCeilingHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := make(chan struct{})
		n := silent(t, newHeldStore(), 3, 0, func(object.HLC) error { <-disk; return nil })
		defer n.Close()
		for range 3 {
			c, began := textCall("SET", 0, quorum.One), time.Now()
			n.Start(c)
			n.Finish([]*Call{c})
			if took := time.Since(began); !errors.Is(c.Err, request.ErrClockCeiling) || took > DefaultTimeout {
				t.Fatalf("%v after %v", c.Err, took)
			}
		}
		time.AfterFunc(DefaultTimeout/2, func() { close(disk) })
		began, served := time.Now(), 0
		for slot := object.Slot(0); slot < object.SlotCount; slot += 512 {
			c := textCall("SET", slot, quorum.One)
			n.Start(c)
			n.Finish([]*Call{c})
			if c.Err == nil {
				served++
			}
			if slot == 0 && time.Since(began) > DefaultTimeout {
				t.Errorf("the operation that had to wait took %v", time.Since(began))
			}
		}
		if served == 0 {
			t.Error("nothing is served when there is room again")
		}
	})
}

// TestTicksPassABusyPartition: while one partition's step takes long, for example because it reads from a slow disk, the
// deadlines of other partitions are kept.
func TestTicksPassABusyPartition(t *testing.T) {
	n := silent(t, newHeldStore(), 3, 20*time.Millisecond, raised)
	defer n.Close()
	var calls []*Call
	for slot := object.Slot(0); slot < object.SlotCount; slot += 512 {
		c := textCall("SET", slot, quorum.All)
		if n.Start(c); c.Pending() {
			calls = append(calls, c)
		}
	}
	if len(calls) < 2 {
		t.Fatalf("%d calls wait for others", len(calls))
	}
	busy := calls[0].part
	busy.mu.Lock()
	const grace = 60_000 * timing.Millisecond
	awaitCores(calls[1:], -grace, n.Time)
	for _, c := range calls[1:] {
		if c.inCore() {
			t.Errorf("partition %d has no tick while %d is busy", c.part.number, busy.number)
		}
	}
	busy.mu.Unlock()
	if awaitCores(calls, -grace, n.Time); calls[0].inCore() {
		t.Error("the busy partition has no tick after its step")
	}
}

// TestTicksWaitForNoDisk: hints that a tick stores are not durable while the disk hangs, but the ticks continue.
func TestTicksWaitForNoDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newHeldStore()
		n := silent(t, store, 3, 0, raised)
		defer n.Close()
		defer store.Release()
		store.held = true
		for round := range 3 {
			for slot := object.Slot(0); slot < object.SlotCount; slot += 512 {
				c := textCall("SET", slot, quorum.All)
				n.Start(c)
				time.Sleep(DefaultTimeout)
				synctest.Wait()
				if !c.coreRequest.woken() {
					t.Fatalf("round %d: slot %d: the deadline has passed, and nobody was told", round, slot)
				}
			}
		}
	})
}

// TestAnswerHeldBackForTheDisk: a call whose answer the core holds back returns at its deadline without the answer, and can be
// used again.
func TestAnswerHeldBackForTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := silent(t, newHeldStore(), 3, 0, raised)
		defer n.Close()
		c, began := textCall("SET", 0, quorum.All), time.Now()
		n.Start(c)
		held := c.coreRequest
		c.coreRequest = new(coreRequest) // without the core's wake the call gets no answer
		n.Finish([]*Call{c})
		var timeout *request.TimeoutError
		if took := time.Since(began); !errors.As(c.Err, &timeout) || took > DefaultTimeout {
			t.Fatalf("%v after %v", c.Err, took)
		}
		if c.coreRequest != nil {
			t.Fatal("what the core holds on to would be used again")
		}
		if synctest.Wait(); !held.woken() {
			t.Fatal("the core has not finished its copy")
		}
		again := textCall("SET", 0, quorum.One)
		c.Reset()
		c.Op, c.Slot, c.Write, c.WriteLevel = again.Op, again.Slot, true, again.WriteLevel
		if n.Start(c); c.coreRequest == held {
			t.Fatal("the core got the same errand twice")
		}
		n.Finish([]*Call{c})
	})
}

// saveAuditRecords does the writes that a new node would do in the background, so that a test can hold back the store's commits.
func saveAuditRecords(n *Node) {
	node := maintainedNode{view: n.view, partitions: n.partitions, warmer: n.warmer, log: n.log}
	for i := range n.partitions {
		node.Lock(i, func(p maintain.Partition) {
			if p.Core().Audit.Status().Unsaved {
				p.Step(func(timing.Time) { p.Core().Audit.Save() })
			}
		})
	}
}

// An idle node does not raise its ceiling, so the room can run out while a forwarded read waits for the partition's mutex.
func TestCeilingPassesWhileAMessageWaits(t *testing.T) {
	t.Parallel()
	n, sent := amongSilentInRealTime(t, newHeldStore(), func(o *Options) {
		o.Parse = func(_ object.Slot, body []byte) (request.ForwardedOp, error) { return parseTextOp(string(body)), nil }
	})
	all := uint8(quorum.All)
	m := &wire.Forward{Header: n.view.Header(1), ReadLevel: all, WriteLevel: all, Body: parseTextOp("GET k").AppendBody(nil)}
	m.Budget = uint32(time.Minute.Milliseconds())
	p, at := &n.partitions[0], readClocks(n.view)
	p.mu.Lock()
	time.AfterFunc(hlc.Ahead+hlc.Low/2, p.mu.Unlock)
	p.receive(2, m, &at, nil)
	for len(sent) > 0 {
		switch m := (<-sent).(type) {
		case *wire.ForwardReply:
			t.Fatalf("the read was refused with status %v", m.Status)
		case *wire.Read:
			return
		}
	}
	t.Error("the read has not asked the other replicas")
}
