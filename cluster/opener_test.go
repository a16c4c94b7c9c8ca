package cluster

import (
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/epoch"
	"github.com/rondokv/rondo/datatype/object"
)

// coldDatabases is a store whose database rows are unreachable until back is set.
type coldDatabases struct {
	*brittle
	back atomic.Bool
}

func (s *coldDatabases) Get(dst, key []byte) ([]byte, error) {
	if isDatabase(key) && !s.back.Load() {
		return nil, object.ErrUnreachable
	}
	return s.brittle.Get(dst, key)
}

func (c *testCluster) restartWith(i int, store Store) *Node {
	c.Down[i].Store(true)
	c.nodes[i].Close()
	c.nodes[i] = c.newNode(i, withTier, func(o *Options) { o.Store, o.Inc = store, 1000 })
	c.Attach(i, c.nodes[i].Receive)
	c.Down[i].Store(false)
	return c.nodes[i]
}

func openPartitionsOf(n *Node) (open int) {
	n.partitions.eachLocked(func(*partition) { open++ })
	return open
}

func awaitOpen(t *testing.T, n *Node) {
	t.Helper()
	for end := time.Now().Add(time.Minute); openPartitionsOf(n) < len(n.partitions); <-time.After(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("only %d partitions have opened", openPartitionsOf(n))
		}
	}
}

func TestClosedPartitionsAreLeftToOtherReplicas(t *testing.T) {
	t.Parallel()
	synctest.Test(t, testClosedPartitionsAreLeftToOtherReplicas)
}

func testClosedPartitionsAreLeftToOtherReplicas(t *testing.T) {
	c := newTestCluster(t, 3, 3, withTier)
	count := 0
	useAllNodes := func(level quorum.Level) {
		t.Helper()
		for node := range c.nodes {
			count++
			for key := range 12 { // each node is the primary of some keys
				want := strconv.Itoa(count)
				c.must(node, fmt.Sprint("INCR n", key), level, want)
				c.must(node, fmt.Sprint("SET s", key, " ", want), level, "OK")
				c.must((node+1)%3, fmt.Sprint("GET s", key), level, want)
			}
		}
	}
	useAllNodes(quorum.All)
	store := &coldDatabases{brittle: c.stores[2]}
	n := c.restartWith(2, store)
	useAllNodes(quorum.Quorum)
	useAllNodes(quorum.Linear)
	if open := openPartitionsOf(n); open > 0 {
		t.Fatalf("%d partitions are open without their flushes", open)
	}
	if err := n.Flush(0, quorum.Choice{Level: quorum.Quorum}); err != nil {
		t.Fatal(err)
	}
	count = 0
	store.back.Store(true)
	awaitOpen(t, n)
	useAllNodes(quorum.All)
}

func TestStandalonePartitionsOpenAfterAnOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, testStandalonePartitionsOpenAfterAnOutage)
}

func testStandalonePartitionsOpenAfterAnOutage(t *testing.T) {
	c := newTestCluster(t, 1, 1, withTier)
	c.must(0, "SET k old", quorum.One, "OK")
	store := &coldDatabases{brittle: c.stores[0]}
	n := c.restartWith(0, store)
	if _, err := c.run(0, "SET k new", quorum.One); !errors.Is(err, object.ErrUnreachable) {
		t.Errorf("a write to a closed partition: %v", err)
	}
	store.back.Store(true)
	awaitOpen(t, n)
	c.must(0, "GET k", quorum.One, "old")
}

func TestPauseFailsIfAPartitionOpens(t *testing.T) {
	t.Parallel()
	synctest.Test(t, testPauseFailsIfAPartitionOpens)
}

func testPauseFailsIfAPartitionOpens(t *testing.T) {
	c := newTestCluster(t, 3, 3, withTier)
	store := &coldDatabases{brittle: c.stores[2]}
	n := c.restartWith(2, store)
	pause := n.PauseTransactions(time.Hour)
	defer pause.End()
	pause.Copying()
	if err := pause.Kept(); err != nil || n.ClosedPartitions() != len(n.partitions) {
		t.Errorf("with %d closed partitions: %v", n.ClosedPartitions(), err)
	}
	store.back.Store(true)
	awaitOpen(t, n)
	if pause.Kept() == nil {
		t.Error("the pause counts as kept, although the opened partitions are not paused")
	}
}

func TestDamagedHintsCloseNoPartition(t *testing.T) {
	synctest.Test(t, testDamagedHintsCloseNoPartition)
}

func testDamagedHintsCloseNoPartition(t *testing.T) {
	c := newTestCluster(t, 3, 3)
	store := c.stores[2]
	store.set(&store.damaged, object.Span{Lo: []byte{object.SpaceHint}, Hi: []byte{object.SpaceHint + 1}})
	if n := c.restartWith(2, store); openPartitionsOf(n) < len(n.partitions) {
		t.Fatalf("only %d partitions are open", openPartitionsOf(n))
	}
	c.must(2, "SET k v", quorum.All, "OK")
}

// closeNextNode keeps the partitions of the next new node closed, until the returned store is back.
func (v *hamlet) closeNextNode() *coldDatabases {
	store := &coldDatabases{brittle: newBrittle()}
	v.tune = func(o *Options) { o.Store, v.tune = store, nil }
	return store
}

func TestJoinWaitsForClosedPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := &hamlet{t: t, homes: map[object.NodeID]*cottage{}}
		defer v.close()
		d, err := ring.Found(ring.Founding{Cluster: "aa", Name: "n", Replicas: 1, Slots: 1024, Members: []ring.Member{member(1)}})
		if err != nil {
			t.Fatal(err)
		}
		first := v.settler(1, d)
		first.writeAll(t, "1")
		store := v.closeNextNode()
		second := v.settler(2, nil)
		defer v.admit(second)()
		<-time.After(20 * time.Second)
		if stage := first.node.Ring().Stage(); stage != ring.Copying {
			t.Errorf("the ring is %v, although the new node has copied nothing", stage)
		}
		store.back.Store(true)
		<-time.After(20 * time.Second)
		if stage := first.node.Ring().Stage(); stage != ring.Stable {
			t.Errorf("the ring is %v, although the partitions have opened", stage)
		}
		second.readAll(t, "1")
	})
}

func TestLeaveWaitsForClosedPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := &hamlet{t: t, homes: map[object.NodeID]*cottage{}}
		defer v.close()
		members := []ring.Member{member(1), member(2), member(3), member(4)}
		d, err := ring.Found(ring.Founding{Cluster: "aa", Name: "n", Replicas: 3, Slots: 1024, Members: members})
		if err != nil {
			t.Fatal(err)
		}
		store := v.closeNextNode()
		leaver, first := v.settler(4, d), v.settler(1, d)
		v.settler(2, d)
		v.settler(3, d)
		v.look(nil)
		out, err := first.keeper.Do(t.Context(), epoch.Command{Kind: epoch.CommandChange, Changes: []ring.Change{{Kind: ring.Leave, ID: 4}}})
		if err != nil || out.Code != epoch.CodeOK {
			t.Fatal(err, out.Code, out.Text)
		}
		<-time.After(time.Minute)
		if stage := first.node.Ring().Stage(); stage != ring.Stable || len(leaver.gone) > 0 {
			t.Errorf("the ring is %v, and the node has left: %v. It must stay in a stable ring for its handover", stage, len(leaver.gone) > 0)
		}
		store.back.Store(true)
		<-time.After(20 * time.Second)
		if len(leaver.gone) == 0 {
			t.Error("the node has not left, although its partitions have opened")
		}
	})
}
