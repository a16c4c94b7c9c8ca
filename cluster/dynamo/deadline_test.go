package dynamo

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// manyFields is enough for an operation to get one more second.
const manyFields = 20_000

func fieldSub(i int) []byte { return fmt.Appendf([]byte{object.SubHashField}, "%d", i) }

// opFill writes many fields. Only the node that evaluates it can tell that it is large.
func opFill(key string) *trialOp {
	return &trialOp{name: "fill " + key, read: object.ReadSet{Keys: keysOf(key)},
		eval: func(_ *object.Input, _ *object.View, m *object.Mutation) string {
			for i := range manyFields {
				m.SetElement(0, fieldSub(i), []byte("v"))
			}
			return "OK"
		}}
}

// opDropOne reads all fields and removes one.
func opDropOne(key string) *trialOp {
	return &trialOp{name: "drop " + key, read: object.ReadSet{Keys: keysOf(key), Elements: []object.ElementRef{{}}},
		eval: func(_ *object.Input, v *object.View, m *object.Mutation) string {
			m.DropElement(0, fieldSub(7))
			return fmt.Sprint(len(v.Keys[0].Elements))
		}}
}

// delay lets time pass while the messages of one kind are on their way.
func delay[M wire.Message](c *trial, ms int) {
	c.deliver(func(d parcel) bool { return !kind[M](anything)(d) })
	c.forward(ms)
}

func (c *trial) timedOut(r *request.Request) {
	c.t.Helper()
	var timeout *request.TimeoutError
	if !r.Finished || !errors.As(r.Err, &timeout) {
		c.t.Fatalf("%s: finished %v, %v, want a timeout", r.Op.(*trialOp).name, r.Finished, r.Err)
	}
}

// A write of many rows gets more time, at the primary and at a node that forwards it. A small write beside it does not.
func TestDeadlineGrowsWithRowsWritten(t *testing.T) {
	for _, at := range []object.NodeID{1, 4} {
		c := newTrial(t, 4, 3, local.Limits{})
		large, small := c.write(c.node(at), opFill("h")), c.write(c.node(at), opSet("k", "v"))
		delay[*wire.Write](c, 800)
		c.timedOut(small)
		c.lose(func(d parcel) bool { return timing.WorkOf(d.m).Rows < manyFields })
		c.forward(900)
		c.deliver(anything)
		c.done(large, "OK")
	}
}

// The additional time ends too.
func TestLargeWriteTimesOut(t *testing.T) {
	c := newTrial(t, 4, 3, local.Limits{})
	r := c.write(c.node(4), opFill("h"))
	delay[*wire.Write](c, 2000)
	c.timedOut(r)
}

// An operation that reads many rows gets more time for the replicas to read them too. It sends only the rows that it changes.
func TestDeadlineGrowsWithRowsRead(t *testing.T) {
	c := newTrial(t, 4, 3, local.Limits{})
	c.write(c.node(1), opFill("h"))
	c.deliver(anything)
	r := c.write(c.node(4), opDropOne("h"))
	delay[*wire.Read](c, 1700)
	c.deliver(func(d parcel) bool {
		if m, ok := d.m.(*wire.Write); ok && len(m.Rows) > 2 {
			t.Fatalf("%d rows are sent for one change", len(m.Rows))
		}
		return true
	})
	c.done(r, fmt.Sprint(manyFields))
}

// A node that waits for a long reply is notified, and gives it time to arrive.
func TestDeadlineGrowsWithTheReply(t *testing.T) {
	c := newTrial(t, 4, 3, local.Limits{})
	value := strings.Repeat("x", 4<<20) // it takes one second more
	c.write(c.node(1), opSet("k", value))
	c.deliver(anything)
	r := c.begin(c.node(4), opGet("k"), false, strict, strict)
	delay[*wire.ForwardReply](c, 1700)
	c.deliver(anything)
	c.done(r, value)
}

// An operation that names many elements gets more time from the start, also to reach the primary.
func TestDeadlineGrowsWithArguments(t *testing.T) {
	c := newTrial(t, 4, 3, local.Limits{})
	o := opFill("h")
	for i := range manyFields {
		o.read.Elements = append(o.read.Elements, object.ElementRef{Sub: fieldSub(i)})
	}
	r := c.write(c.node(4), o)
	delay[*wire.Forward](c, 1700)
	c.deliver(anything)
	c.done(r, "OK")
}

func TestFixedDeadlineDoesNotGrow(t *testing.T) {
	c := newTrial(t, 3, 3, local.Limits{})
	r := &request.Request{Op: opFill("h"), Write: true, ReadLevel: strict, WriteLevel: strict, Deadline: c.now + 100*timing.Millisecond, FixedDeadline: true}
	c.node(1).step(func(p *Partition) { p.Begin(c.now, r) })
	delay[*wire.Write](c, 100)
	c.timedOut(r)
}

// A write of many keys reaches the replicas with each row under its own key.
func TestWriteOfManyKeys(t *testing.T) {
	c := newTrial(t, 3, 3, local.Limits{})
	o := &trialOp{name: "many", eval: func(_ *object.Input, v *object.View, m *object.Mutation) string {
		for i := 0; i < len(v.Keys); i += 2 {
			m.Set(i, fmt.Append(nil, "v", i), 0)
		}
		return "OK"
	}}
	for i := range 10 * request.FewKeys {
		o.read.Keys = append(o.read.Keys, keysOf(fmt.Sprint("k", i))...)
	}
	r := c.write(c.node(1), o)
	c.deliver(anything)
	c.done(r, "OK")
	for i := range o.read.Keys {
		want := map[int]string{0: fmt.Sprint("v", i), 1: "nil"}[i%2]
		if got := c.get(c.node(2), fmt.Sprint("k", i), 2, 3); got != want {
			t.Fatalf("key %d: %s", i, got)
		}
	}
}

// busy makes all nodes take one node for busy until then.
func (c *trial) busy(node object.NodeID, until timing.Time) {
	c.busyUntil = map[object.NodeID]timing.Time{node: until}
}

// A small operation waits for as long as an owner is busy, in each of its phases.
func TestWaitsForBusyOwner(t *testing.T) {
	for name, held := range map[string]func(*trial, int){
		"forward": delay[*wire.Forward], "read": delay[*wire.Read], "write": delay[*wire.Write], "reply": delay[*wire.ForwardReply],
	} {
		t.Run(name, func(t *testing.T) {
			c := newTrial(t, 4, 3, local.Limits{})
			c.busy(2, c.now+5000*timing.Millisecond)
			r := c.write(c.node(4), opAppend("k", "v"))
			held(c, 4000)
			c.deliver(anything)
			c.done(r, "v")
		})
	}
}

func TestWaitForBusyOwnerEnds(t *testing.T) {
	for _, s := range []struct {
		name       string
		busy       object.NodeID
		busyFor    timing.Time
		answeredMs int
	}{
		{"the busy node is no owner", 4, 5000 * timing.Millisecond, 800},
		{"the owner becomes idle or silent", 2, 2000 * timing.Millisecond, 2000},
		{"the owner is never idle", 2, 10 * timing.MaxBusyWait, 800 + int(timing.MaxBusyWait/timing.Millisecond)},
	} {
		t.Run(s.name, func(t *testing.T) {
			c := newTrial(t, 4, 3, local.Limits{})
			c.busy(s.busy, c.now+s.busyFor)
			r := c.write(c.node(1), opSet("k", "v"))
			if c.forward(s.answeredMs - 10); r.Finished {
				t.Fatalf("answered early: %v", r.Err)
			}
			c.forward(10)
			c.timedOut(r)
		})
	}
}

// A node does not go around a busy owner that has not yet answered its question for the permission to write.
func TestBusyOwnerIsAwaited(t *testing.T) {
	c := newTrial(t, 3, 3, local.Limits{})
	c.busy(2, c.now+5000*timing.Millisecond)
	c.node(1).p.StoodStill()
	r := c.write(c.node(1), opSet("k", "v"))
	c.deliver(amid(1, 3))
	c.forward(4000)
	if c.deliver(amid(1, 3)); r.Finished {
		t.Fatalf("answered without the permission: %v", r.Err)
	}
	c.deliver(anything)
	c.done(r, "OK")
}

// The driver learns that the step which evaluates a large operation is large, although a small message has caused it.
func TestEvaluationIsAnnounced(t *testing.T) {
	c := newTrial(t, 3, 3, local.Limits{})
	r := &request.Request{Op: opFill("h"), Write: true, ReadLevel: strict, WriteLevel: strict, Deadline: c.now + 800*timing.Millisecond, Bytes: 8 * manyFields}
	c.node(1).step(func(p *Partition) { p.Begin(c.now, r) })
	rows := 0
	c.node(1).p.en.Opts.Working = func(_ ring.Partition, w timing.Work) { rows += w.Rows }
	c.deliver(anything)
	if c.done(r, "OK"); rows != manyFields {
		t.Errorf("%d rows were announced", rows)
	}
}

// Only a few batches may move a deadline. The batches of an earlier try do not count.
func TestTryForgetsEarlierBatches(t *testing.T) {
	c := newTrial(t, 3, 3, local.Limits{})
	r := c.write(c.node(1), opSet("k", "v"))
	c.deliver(anything)
	request.CallOf(r).Batches = 4
	c.node(1).step(func(p *Partition) { p.Begin(c.now, r) })
	if n := request.CallOf(r).Batches; n != 0 {
		t.Errorf("the try begins with %d batches", n)
	}
}

// A tick is late, so a transaction commits just before its deadline. A driver abandons a request that the core keeps beyond its deadline.
func TestLateCommitMovesTheDeadline(t *testing.T) {
	c := newTrial(t, 3, 3, local.Limits{})
	r := &request.Request{
		Op: opIncr("k"), Write: true, Atomic: true, ReadLevel: strict, WriteLevel: quorum.Choice{Level: quorum.All}, Deadline: c.now + 803*timing.Millisecond,
	}
	c.node(1).step(func(p *Partition) { p.Begin(c.now, r) })
	c.now = r.Deadline - timing.Millisecond
	c.deliver(func(parcel) bool { return c.node(1).p.en.Stats.Commits == 0 })
	c.forward(2)
	if commits := c.node(1).p.en.Stats.Commits; commits != 1 || r.Finished || r.Deadline <= c.now {
		t.Fatalf("%d commits, finished: %t, %d ns until the deadline", commits, r.Finished, r.Deadline-c.now)
	}
	c.deliver(anything)
	c.done(r, "1")
}
