package cluster

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/cluster/view/health"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/coretest"
)

// A request is dropped if its age exceeds its budget by more than the accepted drift. A write is never dropped.
func TestExpiredRequests(t *testing.T) {
	now := time.UnixMilli(1_000_000)
	clock := hlc.New(hlc.Options{Now: func() time.Time { return now }, MaxDrift: 100 * time.Millisecond})
	n := &Node{overload: health.NewOverloadGuard(view.New(view.Options{Clock: clock}), nobody{})}
	head := func(age int64, budget uint32) wire.Header {
		return wire.Header{HLC: object.HLCOf(now.UnixMilli() - age), Budget: budget}
	}
	for _, c := range []struct {
		m    wire.Message
		want bool
	}{
		{&wire.Read{Header: head(850, 800)}, false},
		{&wire.Read{Header: head(901, 800)}, true},
		{&wire.Read{Header: head(5000, 0)}, false}, // no budget: its sender waits for ever
		{&wire.Read{Header: head(-50, 1)}, false},  // the sender's clock is ahead
		{&wire.Forward{Header: head(901, 800)}, true},
		{&wire.Forward{Header: head(30, 800)}, false},
		{&wire.Write{Header: head(30_000, 800)}, false},
		{&wire.ReadReply{Header: head(30_000, 800)}, false},
	} {
		if got := n.overload.Refuses(2, c.m, clock.Physical()); got != c.want {
			t.Errorf("%T of age %+v: dropped %v", c.m, c.m.Head(), got)
		}
	}
	if got := n.Overload().Expired; got != 2 {
		t.Errorf("%d counted, want 2", got)
	}
}

// narrow is Links that accept long messages for some nodes only.
type narrow struct {
	nobody
	shut map[object.NodeID]bool
}

func (n narrow) TakesLong(to object.NodeID, _ int, _ time.Duration) bool { return !n.shut[to] }

// sized is an operation of which only the size matters.
type sized struct {
	request.Op
	bytes int
}

func (s sized) Needs() request.Needs { return request.Needs{Bytes: s.bytes} }

// An operation is refused if its bytes cannot reach enough nodes in time.
func TestTooLongOperations(t *testing.T) {
	r, err := ring.Build([]ring.Node{{ID: 1, Weight: 1}, {ID: 2, Weight: 1}, {ID: 3, Weight: 1}}, ring.Options{Replicas: 3, SlotsPerPartition: 16})
	if err != nil {
		t.Fatal(err)
	}
	primary := object.NodeID(r.Lookup(0)[0])
	others := []object.NodeID{object.NodeID(r.Lookup(0)[1]), object.NodeID(r.Lookup(0)[2])}
	for _, c := range []struct {
		self  object.NodeID
		shut  []object.NodeID
		bytes int
		write bool
		want  bool
	}{
		{primary, nil, 1 << 20, true, false},
		{primary, others[:1], 1 << 20, true, false}, // a quorum is left
		{primary, others, 1 << 20, true, true},
		{primary, others, 1 << 10, true, false}, // short operations are not checked
		{primary, others, 1 << 20, false, false},
		{others[0], []object.NodeID{primary}, 1 << 20, true, true}, // the operation would run on the primary
		{others[0], others[1:], 1 << 20, true, false},
	} {
		links := narrow{shut: make(map[object.NodeID]bool)}
		for _, id := range c.shut {
			links.shut[id] = true
		}
		v := view.New(view.Options{ID: c.self, Detect: coretest.AllAlive})
		v.Switch(r)
		n := &Node{overload: health.NewOverloadGuard(v, links)}
		call := &Call{Request: request.Request{Op: sized{bytes: c.bytes}, Write: c.write}}
		n.operations.Ring = v.Ring
		call.machine.Init(&call.Request, nil, &n.operations, 1)
		if got := n.overload.TooLong(&call.Request, 1); got != c.want || (n.Overload().Crowded > 0) != c.want {
			t.Errorf("%+v: refused %v, counted %d", c, got, n.Overload().Crowded)
		}
	}
}

// servingLinks answer each forwarded operation with its number of arrival. Their queues are full until a time.
type servingLinks struct {
	void
	node      *Node
	fullUntil time.Time
	refusals  int // of the first forwarded operations
	forwards  int
}

func (l *servingLinks) Crowded(object.NodeID) bool { return time.Now().Before(l.fullUntil) }

func (l *servingLinks) Send(to object.NodeID, m wire.Message) bool {
	if f, ok := m.(*wire.Forward); ok {
		l.forwards++
		reply := &wire.ForwardReply{Header: f.Header, Body: []byte{'0' + byte(l.forwards)}}
		if l.forwards <= l.refusals {
			reply.Status = wire.StatusOverloaded
		}
		time.AfterFunc(time.Millisecond, func() { l.node.partitions[f.Partition].receive(to, reply, new(readClocks(l.node.view)), nil) })
	}
	return l.void.Send(to, m)
}

// firstSlotWhere returns a slot whose primary is, or is not, the node.
func firstSlotWhere(n *Node, primary bool) (slot object.Slot) {
	for n.view.IsPrimary(slot) != primary {
		slot++
	}
	return slot
}

type waitUpTo time.Duration

func (limit waitUpTo) KeepWaiting(waited time.Duration) error {
	if waited > time.Duration(limit) {
		return errBroken
	}
	return nil
}

func TestFullQueues(t *testing.T) {
	for name, c := range map[string]struct {
		full     time.Duration
		refusals int
		patience Patience
		deadline timing.Time
		replies  string
		want     error
	}{
		"no patience":           {full: time.Second, want: request.ErrOverloaded},
		"longer than a timeout": {full: time.Second, patience: waitUpTo(time.Minute), replies: "12"},
		"the caller gives up":   {full: time.Second, patience: waitUpTo(time.Second / 2), want: errBroken},
		"the caller's deadline": {full: time.Second, patience: waitUpTo(time.Minute), deadline: timing.MaxBusyWait, want: request.ErrOverloaded},
		"a peer's queue":        {refusals: 3, patience: waitUpTo(time.Minute), replies: "54"},
	} {
		synctest.Test(t, func(t *testing.T) {
			links := &servingLinks{fullUntil: time.Now().Add(c.full), refusals: c.refusals}
			n, _ := amongSilent(t, newHeldStore(), func(o *Options) { o.Links = links })
			links.node = n
			slot := firstSlotWhere(n, false)
			calls := []*Call{textCall("SET", slot, quorum.One), textCall("SET", slot+1, quorum.One)}
			for _, call := range calls {
				call.Patience, call.Deadline = c.patience, c.deadline
				n.Start(call)
			}
			n.Finish(calls)
			replies := calls[0].Op.(*textOp).reply + calls[1].Op.(*textOp).reply
			if replies != c.replies || !errors.Is(calls[0].Err, c.want) || !errors.Is(calls[1].Err, c.want) {
				t.Errorf("%s: replies %q, errors %v and %v", name, replies, calls[0].Err, calls[1].Err)
			}
		})
	}
}
