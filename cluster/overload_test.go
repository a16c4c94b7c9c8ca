package cluster

import (
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/hlc"
	"github.com/rondokv/rondo/cluster/internal/overload"
	"github.com/rondokv/rondo/cluster/internal/view"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// A request is dropped if its age exceeds its budget by more than the accepted drift. A write is never dropped.
func TestExpiredRequests(t *testing.T) {
	now := time.UnixMilli(1_000_000)
	clock := hlc.New(hlc.Options{Now: func() time.Time { return now }, MaxDrift: 100 * time.Millisecond})
	n := &Node{overload: overload.New(view.New(view.Options{Clock: clock}), nobody{})}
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

func (narrow) AllReadPages() bool { return true }

func (n narrow) TakesLong(to object.NodeID, _ int, _ time.Duration) bool { return !n.shut[to] }

// sized is an operation of which only the size matters.
type sized struct {
	dynamo.Op
	bytes int
}

func (s sized) Bytes() int { return s.bytes }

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
		v := view.New(view.Options{ID: c.self, Alive: func(object.NodeID) bool { return true }})
		v.Switch(r)
		n := &Node{overload: overload.New(v, links)}
		call := &Call{Request: dynamo.Request{Op: sized{bytes: c.bytes}, Write: c.write}}
		n.operations.Ring = v.Ring
		call.machine.Init(&call.Request, nil, &n.operations, 1)
		if got := n.overload.TooLong(&call.Request, 1); got != c.want || (n.Overload().Crowded > 0) != c.want {
			t.Errorf("%+v: refused %v, counted %d", c, got, n.Overload().Crowded)
		}
	}
}
