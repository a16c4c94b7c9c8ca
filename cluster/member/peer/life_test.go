package peer

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// lifeOfTwo starts a life of node 2 that dials node 1. It takes over the address of node 2 if o has no listener.
func lifeOfTwo(t *testing.T, net *network, o Options) *node {
	t.Helper()
	if o.Self, o.Dial = 2, net.dialer(2); o.Listener == nil {
		o.Listener = net.listen(2)
	}
	n := newNode(t, o)
	n.links.SetPeers([]Peer{{ID: 1, Addr: address(1)}})
	return n
}

func nodeOne(t *testing.T, net *network, keys ...[]byte) *node {
	t.Helper()
	n := newNode(t, Options{Self: 1, Listener: net.listen(1), Dial: net.dialer(1), Keys: keys})
	n.links.SetPeers([]Peer{{ID: 2, Addr: address(2)}})
	return n
}

func stop(t *testing.T, n *node) {
	t.Helper()
	if err := n.links.Close(); err != nil {
		t.Fatal(err)
	}
}

// passTime lets all nodes dial and ping many times.
func passTime() {
	time.Sleep(time.Minute)
	synctest.Wait()
}

func TestCopyDoesNotTakeAWorkingLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, nodes := inMemory(t, 2, Limits{})
		a, original := nodes[0], nodes[1]
		twin := lifeOfTwo(t, net, Options{Incarnation: 9})
		passTime()
		a.links.Send(2, request(1, 0, 1))
		synctest.Wait()
		if e := a.take() + original.take() + twin.take(); e != "[][][]" || original.count() != 1 || a.links.Refused()[RefusedInUse] == 0 {
			t.Errorf("events %s, %d messages reached the original, refused: %v", e, original.count(), a.links.Refused())
		}
		stop(t, original)
		within(t, 5*time.Second, "the only life is linked", twin.has("up 1"))
	})
}

func TestOriginalReturnsAfterItsCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := newNetwork()
		a := nodeOne(t, net)
		twin := lifeOfTwo(t, net, Options{Incarnation: 9, Generation: func() uint64 { return 4 }})
		within(t, 5*time.Second, "the copy is linked", a.has("up 2"))
		stop(t, twin)
		original := lifeOfTwo(t, net, Options{Incarnation: 5, Generation: func() uint64 { return 3 }})
		within(t, 5*time.Second, "the original is linked", original.has("up 1"))
	})
}

func TestOriginalRestartsAfterACopyOfItsStoppedDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := newNetwork()
		nodeOne(t, net)
		for i, generation := range []uint64{3, 7, 9, 3} { // the original, two lives of its copy, the original
			n := lifeOfTwo(t, net, Options{Incarnation: object.Incarnation(5 + i), Generation: func() uint64 { return generation }})
			within(t, 5*time.Second, "the life is linked", n.has("up 1"))
			stop(t, n)
		}
	})
}

func TestOldGenerationGetsNoLink(t *testing.T) {
	for name, c := range map[string]struct {
		generation uint64
		linked     bool
	}{"a restart": {4, true}, "an old copy": {3, false}, "an accepted loss": {0, true}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				net := newNetwork()
				nodeOne(t, net)
				var generation atomic.Uint64
				generation.Store(3)
				original := lifeOfTwo(t, net, Options{Generation: generation.Load})
				passTime()
				generation.Store(4)
				passTime()
				stop(t, original)
				var stale atomic.Bool
				next := lifeOfTwo(t, net, Options{Incarnation: 9, Generation: func() uint64 { return c.generation }, OnStale: func() { stale.Store(true) }})
				passTime()
				if linked := next.has("up 1")(); linked != c.linked || stale.Load() == c.linked {
					t.Errorf("linked: %t, stale: %t", linked, stale.Load())
				}
			})
		})
	}
}

func TestLinksNeedACommonKey(t *testing.T) {
	old, renewed := []byte("old"), []byte("new")
	for name, c := range map[string]struct {
		one, two [][]byte
		linked   bool
	}{
		"the same":        {[][]byte{old}, [][]byte{old}, true},
		"a rotation":      {[][]byte{old, renewed}, [][]byte{renewed, old}, true},
		"another":         {[][]byte{old}, [][]byte{renewed}, false},
		"one way":         {[][]byte{old, renewed}, [][]byte{renewed}, false},
		"only one has it": {nil, [][]byte{old}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				net := newNetwork()
				a, b := nodeOne(t, net, c.one...), lifeOfTwo(t, net, Options{Keys: c.two})
				passTime()
				for _, n := range []*node{a, b} {
					if s := n.links.Stats()[0]; s.Up != c.linked || s.Out != c.linked {
						t.Errorf("node %d: %+v", n.id, s)
					}
				}
			})
		})
	}
}

func TestPassivePeerIsDialedOnceItHasARoute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := newNetwork()
		a := newNode(t, Options{Self: 1, Listener: net.listen(1), Dial: net.dialer(1)})
		a.links.SetPeers([]Peer{{ID: 2, Addr: address(2), Passive: true}})
		lifeOfTwo(t, net, Options{})
		passTime()
		if s := a.links.Stats()[0]; s.Connects+s.Failures > 0 {
			t.Errorf("a passive peer was dialed: %+v", s)
		}
		a.links.SetPeers([]Peer{{ID: 2, Addr: "a name", Via: address(2)}})
		within(t, time.Second, "up", a.has("up 2"))
	})
}
