package cluster

import (
	"fmt"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/register"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/coretest"
)

// newLogCluster returns a cluster with logs, in which each node is a replica of all partitions.
func newLogCluster(t *testing.T, nodes int, changes ...func(*Options)) *testCluster {
	c := newTestClusterOf(t, nodes, ring.Options{Replicas: nodes, SlotsPerPartition: 512, Logs: true}, changes...)
	<-time.After(time.Second)
	return c
}

// owners returns the replicas of a key, the usual primary first.
func (c *testCluster) owners(key string) (nodes []int) {
	for _, id := range c.Ring.Lookup(ring.Slot(slotOf(key))) {
		nodes = append(nodes, int(id)-1)
	}
	return nodes
}

// kill cuts a node off, and notifies the other nodes.
func (c *testCluster) kill(i int) {
	c.Down[i].Store(true)
	for j, n := range c.nodes {
		if j != i {
			n.PeerDown(object.NodeID(i + 1))
		}
	}
}

// restart replaces a node with a new node on the same store.
func (c *testCluster) restart(i int, changes ...func(*Options)) *Node {
	c.Down[i].Store(true)
	c.nodes[i].Close()
	_, inc := c.nodes[i].Identity()
	c.nodes[i] = c.newNode(i, append(changes, func(o *Options) { o.Inc = inc + 1000 })...)
	c.Attach(i, c.nodes[i].Receive)
	c.Down[i].Store(false)
	return c.nodes[i]
}

// incomplete returns the incomplete partitions, summed over the nodes.
func (c *testCluster) incomplete() (partitions int) {
	for _, n := range c.nodes {
		for _, s := range n.Logs() {
			partitions += s.Incomplete
		}
	}
	return partitions
}

// incrementEverywhere increments keys of all logs through all nodes that are up.
func (c *testCluster) incrementEverywhere(count *int, level quorum.Level) {
	c.t.Helper()
	for node := range c.nodes {
		if c.Down[node].Load() {
			continue
		}
		*count++
		for key := range 12 {
			c.must(node, fmt.Sprint("INCR n", key), level, strconv.Itoa(*count))
		}
	}
}

func TestLogsGetANewLeaderAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newLogCluster(t, 3)
		<-time.After(10 * time.Millisecond) // the logs have just looked at their peers
		c.kill(0)
		<-time.After(50 * time.Millisecond) // two candidates part
		for i, s := range c.nodes[1].Logs() {
			if !s.Leads && !c.nodes[2].Logs()[i].Leads {
				t.Errorf("a log has no leader: %+v", s)
			}
		}
	})
}

func TestLogsReachAReplicaThatIsHeldDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, count := newLogCluster(t, 3), 0
		heldDown := coretest.Peers(func(id object.NodeID) local.Peer { return local.Peer{Alive: id != 3, HeldDown: id == 3} })
		for i := range 2 {
			c.restart(i, func(o *Options) { o.Peers = heldDown })
		}
		<-time.After(time.Second)
		c.incrementEverywhere(&count, quorum.All)
	})
}

// A partition opens after the log has announced a new leader, or entries.
func TestLatePartitionFollowsItsLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, count := newLogCluster(t, 3), 0
		store := &coldDatabases{brittle: c.stores[2]}
		n := c.restart(2, withTier, func(o *Options) { o.Store = store })
		<-time.After(time.Second)
		if incomplete := c.incomplete(); incomplete != len(n.partitions) {
			t.Errorf("%d partitions are incomplete, although the node cannot know of its stray rows", incomplete)
		}
		c.must(0, "INCR early", quorum.Quorum, "1")
		store.back.Store(true)
		awaitOpen(t, n)
		<-time.After(5 * time.Second)
		c.must(2, "GET early", quorum.One, "1")
		for range 2 {
			count++
			for key := range 100 {
				c.must(0, fmt.Sprint("INCR n", key), quorum.All, strconv.Itoa(count))
			}
		}
		if incomplete := c.incomplete(); incomplete > 0 {
			t.Errorf("%d partitions are incomplete", incomplete)
		}
	})
}

func TestDamagedLogsAreReplaced(t *testing.T) {
	for name, span := range map[string]object.Span{
		"all logs":      register.Span(),
		"part of a log": {Lo: []byte("mt\xff\x00\x00\x00\x00\x00\x02"), Hi: []byte("mt\xff\x00\x00\x00\x00\x00\x05")},
	} {
		for _, running := range []bool{true, false} {
			t.Run(fmt.Sprint(name, ", running: ", running), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { testDamagedLogs(t, span, running) })
			})
		}
	}
}

func testDamagedLogs(t *testing.T, span object.Span, running bool) {
	c, count := newLogCluster(t, 3), 0
	c.incrementEverywhere(&count, quorum.All)
	<-time.After(time.Second)
	c.kill(2) // so the tails stay
	c.incrementEverywhere(&count, quorum.Quorum)
	store := c.stores[0]
	store.mu.Lock()
	store.damaged = []object.Span{span}
	store.mu.Unlock()
	if !running {
		c.restart(0)
		c.Down[2].Store(false)
		<-time.After(time.Second)
	}
	c.nodes[0].scrubber.Request()
	<-time.After(5 * time.Second)
	if s := c.nodes[0].scrubber.Status(); s.Found == 0 || s.Damaged+s.Lost > 0 {
		t.Fatalf("%+v", s)
	}

	before := c.nodes[0].Logs()
	c.kill(1)
	for i, s := range c.restart(0).Logs() {
		if s.Lost || s.Last != before[i].Last || s.Last == 0 {
			t.Errorf("the log was %+v, and is %+v after a restart", before[i], s)
		}
	}
	c.Down[2].Store(false)
	<-time.After(time.Second)
	c.incrementEverywhere(&count, quorum.Quorum)
}

// A round copies a hot row while the log is about to deliver it.
func TestRoundsLeaveHotPartitionsComplete(t *testing.T) {
	for _, replicas := range []int{3, 5} {
		t.Run(fmt.Sprint(replicas, " replicas"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { testHotRounds(t, replicas) })
		})
	}
}

// slowCommits is a store whose batches take some time to become durable.
type slowCommits struct{ *brittle }

func (s slowCommits) Apply(ws []object.Write) (object.Commit, error) {
	_, err := s.brittle.Apply(ws)
	return commitAt(time.Now().Add(4 * time.Millisecond)), err
}

type commitAt time.Time

func (c commitAt) Harden() object.Commit      { return c }
func (c commitAt) HardenApart() object.Commit { return c }

func (c commitAt) Wait() error {
	<-time.After(time.Until(time.Time(c)))
	return nil
}

func testHotRounds(t *testing.T, replicas int) {
	c := newLogCluster(t, replicas, func(o *Options) { o.Store, o.RepairInterval = slowCommits{o.Store.(*brittle)}, 10*time.Second })
	for i, n := range c.nodes {
		c.Attach(i, func(from object.NodeID, ms []wire.Message) {
			<-time.After(200 * time.Microsecond) // a page waits for one round trip after the other
			n.Receive(from, ms)
		})
	}
	var writers sync.WaitGroup
	end := time.Now().Add(20 * time.Second)
	for i, level := range []quorum.Level{quorum.Quorum, quorum.One} {
		writers.Go(func() {
			for time.Now().Before(end) {
				if _, err := c.run(0, fmt.Sprint("INCR hot", i), level); err != nil {
					t.Error(err)
				}
			}
		})
	}
	for incomplete := 0; incomplete == 0 && time.Now().Before(end); <-time.After(100 * time.Millisecond) {
		if incomplete = c.incomplete(); incomplete > 0 {
			t.Errorf("%d partitions are incomplete", incomplete)
		}
	}
	writers.Wait()
	for i := range 2 {
		key := fmt.Sprint("hot", i)
		p := c.nodes[c.owners(key)[0]].partitions.of(slotOf(key))
		p.mu.Lock()
		if p.core.Purged() == 0 && !p.core.InSync() {
			t.Errorf("the partition of %s has had no round", key)
		}
		p.mu.Unlock()
	}
}
