package dynamo

import (
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/route"
	"github.com/rondokv/rondo/datatype/object"
)

// The partition follows a route that fits, and asks route.Choose for every other request.
func TestPathAtTheEntrance(t *testing.T) {
	one, linear := quorum.Choice{Level: quorum.One}, quorum.Choice{Level: quorum.Linear}
	chosen := func(level quorum.Choice, replicas int) route.Route {
		return route.Choose(route.Operation{Write: true, Dependent: true, Level: level}, route.Cluster{Replicas: replicas})
	}
	const fromPeer = "a peer has forwarded it as a transaction"
	standalone := route.Choose(route.Operation{}, route.Cluster{Standalone: true})
	for _, c := range []struct {
		name string
		r    request.Request
		want route.Path
	}{
		{"a read", request.Request{ReadLevel: strict, WriteLevel: linear}, route.Quorum},
		{"a read at LINEAR", request.Request{ReadLevel: linear}, route.Register},
		{"a write", request.Request{Write: true, ReadLevel: linear, WriteLevel: strict}, route.Quorum},
		{"an atomic write", request.Request{Write: true, Atomic: true, WriteLevel: strict}, route.Register},
		{"an atomic write at ONE", request.Request{Write: true, Atomic: true, WriteLevel: one}, route.Quorum},
		{"a repeat", request.Request{Write: true, Repeat: new(request.Try), WriteLevel: one}, route.Register},
		{"a step of two-phase commit", request.Request{Op: new(request.SpanStep), ReadLevel: one}, route.Register},
		{"a request to a home", request.Request{Op: new(request.HomeOp), Write: true, WriteLevel: one}, route.Register},
		{"a peer's transaction", request.Request{Write: true, WriteLevel: strict, Owner: fromPeer}, route.Register},
		{"a route to the register", request.Request{Route: chosen(strict, 3), Write: true, WriteLevel: strict}, route.Register},
		{"a route for one replica", request.Request{Route: chosen(one, 1), Write: true, Atomic: true, WriteLevel: one}, route.Quorum},
		{"a route for five replicas", request.Request{Route: chosen(quorum.Choice{Level: quorum.Two}, 5), Write: true, Atomic: true, WriteLevel: quorum.Choice{Level: quorum.Two}}, route.Register},
		{"a route of a standalone node", request.Request{Route: standalone, ReadLevel: linear}, route.Register},
		{"a read that a standalone node has routed", request.Request{Route: standalone, ReadLevel: strict}, route.Quorum},
		{"a write that a standalone node has routed", request.Request{Route: standalone, Write: true, WriteLevel: strict}, route.Register},
		{"such a write at ONE", request.Request{Route: standalone, Write: true, WriteLevel: one}, route.Quorum},
	} {
		cluster := newTrial(t, 3, 3, local.Limits{})
		r := request.CallOf(&c.r)
		if r.Owner == fromPeer {
			r.From = request.ForwardedBy{Node: 2, Register: true}
		}
		r.Deadline = cluster.now + 800*timing.Millisecond
		if r.Op == nil {
			r.Op = &benchOp{keys: [1]object.KeyRef{{Name: []byte("k")}}}
		}
		cluster.nodes[0].p.Begin(cluster.now, r.Request)
		if r.Taken.Path != c.want {
			t.Errorf("%s: got %v, want %v", c.name, r.Taken.Path, c.want)
		}
	}
}

func TestPathAfterTheLevelIsRaised(t *testing.T) {
	one, three := quorum.Choice{Level: quorum.One}, route.Cluster{Replicas: 3}
	r := request.CallOf(&request.Request{Write: true, Atomic: true, ReadLevel: one, WriteLevel: one})
	r.EnsureRoute(three, new(object.ReadSet))
	before := r.Taken.Path
	r.RaiseLevels(three.Replicas)
	r.EnsureRoute(three, new(object.ReadSet))
	if before != route.Quorum || r.Taken.Path != route.Register {
		t.Errorf("the path went from %v to %v", before, r.Taken.Path)
	}
}
