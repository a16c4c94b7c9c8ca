package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/operation/turn"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/cluster/view/health"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/coretest"
)

// Node 1 is the only replica in the east, and reaches no other node.
func TestLocalLevelsFollowTheRing(t *testing.T) { synctest.Test(t, testLocalLevelsFollowTheRing) }

func testLocalLevelsFollowTheRing(t *testing.T) {
	members := []ring.Node{{ID: 1, Weight: 1, DC: "east"}, {ID: 2, Weight: 1, DC: "west"}, {ID: 3, Weight: 1, DC: "west"}}
	r, err := ring.Build(members, ring.Options{PerDC: map[string]int{"east": 1, "west": 2}, SlotsPerPartition: 512})
	if err != nil {
		t.Fatal(err)
	}
	c := newTestCluster(t, 3, 3, func(o *Options) { o.Ring = r })
	c.must(0, "SET k v", quorum.All, "OK")
	c.must(0, "GET k", quorum.LocalQuorum, "v")
	c.Down[0].Store(true)
	c.must(0, "GET k", quorum.LocalQuorum, "v")
	c.must(0, "SET k w", quorum.LocalQuorum, "OK")
}

// eastAndWest returns a ring with the nodes 1 to 3 in the east, and 4 to 6 in the west. Each node is a replica of every key.
func eastAndWest(t *testing.T) *ring.Ring {
	var members []ring.Node
	for i := range 6 {
		members = append(members, ring.Node{ID: ring.NodeID(i + 1), Weight: 1, DC: []string{"east", "west"}[i/3]})
	}
	r, err := ring.Build(members, ring.Options{PerDC: map[string]int{"east": 3, "west": 3}, SlotsPerPartition: 512})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func inWest(id object.NodeID) bool { return id > 3 }

// keyWithPrimary returns a key whose preference list begins with a node.
func keyWithPrimary(r *ring.Ring, id ring.NodeID) string {
	for i := range 200 {
		if key := strings.Repeat("k", i+1); r.Lookup(ring.Slot(slotOf(key)))[0] == id {
			return key
		}
	}
	panic("the node is no primary")
}

// filtered is Links that lose the messages to some nodes, and have full queues to these nodes.
type filtered struct {
	Links
	loses func(to object.NodeID) bool
}

func (f filtered) Send(to object.NodeID, m wire.Message) bool {
	return f.loses(to) || f.Links.Send(to, m)
}
func (f filtered) Crowded(to object.NodeID) bool { return to == 0 || f.loses(to) }

func TestFullQueuesToAnotherDatacenter(t *testing.T) {
	r := eastAndWest(t)
	v := view.New(view.Options{ID: 1, Detect: coretest.AllAlive})
	v.Switch(r)
	far := health.NewOverloadGuard(v, filtered{nobody{}, inWest})
	near := health.NewOverloadGuard(v, filtered{nobody{}, func(id object.NodeID) bool { return !inWest(id) }})
	local, global := quorum.Choice{Level: quorum.LocalQuorum}, quorum.Choice{Level: quorum.Quorum}
	for _, m := range r.Members() {
		slot := slotOf(keyWithPrimary(r, m.ID))
		for _, write := range []bool{false, true} {
			if far.QueuesFull(slot, write, local, local) || !far.QueuesFull(slot, false, global, global) || !near.QueuesFull(slot, write, local, local) {
				t.Errorf("primary %d, write %v: the wrong queues count", m.ID, write)
			}
		}
	}
}

// Node 1 has no route to the west. It stays the primary of the local levels, and the other levels do without it.
func TestCutOffNode(t *testing.T) { synctest.Test(t, testCutOffNode) }

func testCutOffNode(t *testing.T) {
	r := eastAndWest(t)
	c := newTestCluster(t, 6, 6, func(o *Options) {
		self := o.ID
		o.Ring = r
		o.Peers = coretest.Peers(func(id object.NodeID) local.Peer {
			linked := min(self, id) != 1 || !inWest(max(self, id))
			return local.Peer{Alive: linked, CutOff: id == 1 && !inWest(self)}
		})
	})
	key := keyWithPrimary(r, 1)
	for i := range 3 {
		c.must(i, fmt.Sprint("SET ", key, " ", i), quorum.Quorum, "OK")
		c.must(i, "GET "+key, quorum.Quorum, fmt.Sprint(i))
	}
	for _, n := range c.nodes[:3] {
		if slot := slotOf(key); n.view.IsPrimary(slot) && n.id == 1 || n.view.LocalPrimary(slot) != 1 {
			t.Errorf("node %d has the primary %d, and %d for the local levels", n.id, n.view.Primary(slot), n.view.LocalPrimary(slot))
		}
	}
	c.Down[1].Store(true)
	c.must(0, "SET "+key+" local", quorum.LocalQuorum, "OK") // a forward to node 2 would be lost
}

// A waiter at a local level needs no far primary, unless the other datacenter waits for the same key.
func TestLocalWaiter(t *testing.T) { synctest.Test(t, testLocalWaiter) }

func testLocalWaiter(t *testing.T) {
	r := eastAndWest(t)
	c := newTestCluster(t, 6, 6, func(o *Options) { o.Ring = r })
	keys := []object.KeyRef{{Name: []byte(keyWithPrimary(r, 4))}}
	wait := func(node int) *Waiter {
		w := c.nodes[node].Wait(keys, turn.For{Type: object.TypeList, Local: true}, func(k object.KeyRef) object.Slot { return slotOf(string(k.Name)) })
		w.Due()
		w.Empty(0)
		w.Rest()
		synctest.Wait()
		return w
	}
	keepers := func() (ids []object.NodeID) {
		for _, n := range c.nodes {
			if n.queues.Any() {
				ids = append(ids, n.id)
			}
		}
		return ids
	}
	east := wait(0)
	defer east.End()
	if ids := keepers(); len(ids) != 1 || inWest(ids[0]) {
		t.Errorf("the queue of the east is at %v", ids)
	}
	defer wait(5).End()
	east.Refresh()
	east.Due()
	time.Sleep(time.Millisecond)
	if ids := keepers(); !slices.Equal(ids, []object.NodeID{4}) {
		t.Errorf("the queue of both datacenters is at %v", ids)
	}
}
