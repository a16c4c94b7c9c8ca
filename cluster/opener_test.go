package cluster

import (
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/engine/object"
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

func (c *town) restartWith(i int, store Store) *Node {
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
	c := newTown(t, 3, 3, withTier)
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
	if err := n.Flush(keyspace.All, 0, Level{Level: quorum.Quorum}); err != nil {
		t.Fatal(err)
	}
	count = 0
	store.back.Store(true)
	awaitOpen(t, n)
	useAllNodes(quorum.All)
}

func TestStandalonePartitionsOpenAfterAnOutage(t *testing.T) {
	t.Parallel()
	c := newTown(t, 1, 1, withTier)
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

func TestDamagedHintsCloseNoPartition(t *testing.T) {
	c := newTown(t, 3, 3)
	store := c.stores[2]
	store.set(&store.damaged, object.Span{Lo: []byte{object.SpaceHint}, Hi: []byte{object.SpaceHint + 1}})
	if n := c.restartWith(2, store); openPartitionsOf(n) < len(n.partitions) {
		t.Fatalf("only %d partitions are open", openPartitionsOf(n))
	}
	c.must(2, "SET k v", quorum.All, "OK")
}
