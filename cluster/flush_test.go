package cluster

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/internal/inventory"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

func flushAll(t *testing.T, n *Node) (tombstones int) {
	t.Helper()
	if err := n.Flush(keyspace.All, -1, Level{Level: quorum.Quorum}); err != nil {
		t.Fatal(err)
	}
	n.partitions.eachLocked(func(p *partition) {
		for db := range inventory.AllDBs.All() {
			tombstones += one(!p.tombstoneLocked(db).IsZero())
		}
	})
	return tombstones
}

func TestFlushSkipsEmptyPartitions(t *testing.T) { synctest.Test(t, testFlushSkipsEmptyPartitions) }

func testFlushSkipsEmptyPartitions(t *testing.T) {
	c := newTestCluster(t, 3, 3)
	c.must(0, "SET k v", quorum.All, "OK")
	// Background work may keep a few more partitions busy.
	if got, all := flushAll(t, c.nodes[0]), len(c.nodes[0].partitions)*object.DBCount; got > all/2 {
		t.Errorf("a flush of one key has written %d of %d tombstones", got, all)
	}
	c.must(1, "GET k", quorum.All, "")
}

// A key that only one node has is flushed too, whether that node answers the survey or not.
func TestFlushCoversKeysOfOneReplica(t *testing.T) { synctest.Test(t, testFlushCoversKeysOfOneReplica) }

func testFlushCoversKeysOfOneReplica(t *testing.T) {
	for _, down := range []bool{false, true} {
		c := newTestCluster(t, 3, 3)
		c.Down[2].Store(true)
		c.must(2, "SET k v", quorum.One, "OK")
		if err := c.nodes[0].clock.Observe(c.nodes[2].clock.Read()); err != nil { // the flush is the later write
			t.Fatal(err)
		}
		c.Down[2].Store(down)
		flushAll(t, c.nodes[0])
		c.Down[2].Store(false)
		c.must(0, "GET k", quorum.All, "")
	}
}

// slowDown delays the deliveries to a node, and counts the writes among them. It needs the clock of synctest.
func (c *testCluster) slowDown(node int, delay time.Duration) (writes *atomic.Int64) {
	writes = new(atomic.Int64)
	var delayed sync.WaitGroup
	var receiving sync.Mutex
	c.t.Cleanup(func() {
		c.Close()
		delayed.Wait()
	})
	c.Attach(node, func(from object.NodeID, ms []wire.Message) {
		for _, m := range ms {
			if _, ok := m.(*wire.Write); ok {
				writes.Add(1)
			}
		}
		delayed.Go(func() {
			time.Sleep(delay)
			receiving.Lock()
			defer receiving.Unlock()
			c.nodes[node].Receive(from, ms)
		})
	})
	return writes
}

func TestFlushWaitsForSlowMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, 3, 3)
		c.must(0, "SET k v", quorum.All, "OK")
		c.slowDown(2, 300*time.Millisecond)
		if got, all := flushAll(t, c.nodes[0]), len(c.nodes[0].partitions)*object.DBCount; got > all/2 {
			t.Errorf("a flush of one key has written %d of %d tombstones", got, all)
		}
	})
}

// The operations of a flush linger for a slow replica. They must not make the next flush visit their partitions.
func TestFlushOccupiesNoPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, 3, 3)
		n, lingering := c.nodes[0], 0
		for i := range 50 {
			c.must(0, fmt.Sprintf("SET k%d v", i), quorum.All, "OK")
		}
		c.slowDown(2, 100*time.Millisecond)
		if err := n.Flush(keyspace.Own, 0, Level{Level: quorum.Quorum}); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		n.partitions.eachLocked(func(p *partition) { lingering += one(p.core.Busy()) })
		if lingering == 0 {
			t.Fatal("no operation lingers")
		}
		for i := range n.partitions {
			if n.occupancy.occupied(n.Ring(), &n.partitions[i]).Has(1) {
				t.Errorf("an unused database counts as occupied in partition %d", i)
			}
		}
	})
}

// While a member is down, each round visits all partitions.
func TestConcurrentFlushesShareRounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, 3, 3)
		c.Down[1].Store(true)
		n, writes := c.nodes[0], c.slowDown(2, 100*time.Millisecond)
		var clients sync.WaitGroup
		for client := range 12 {
			db, began := uint8(client/2), n.clock.Read()
			clients.Go(func() {
				if err := n.Flush(keyspace.All, int(db), Level{Level: quorum.Quorum}); err != nil {
					t.Error(err)
				}
				n.partitions.eachLocked(func(p *partition) {
					if p.tombstoneLocked(db).HLC < began || !p.tombstoneLocked(6).IsZero() {
						t.Errorf("client %d finds wrong tombstones in partition %d", client, p.number)
					}
				})
			})
			time.Sleep(10 * time.Millisecond)
		}
		clients.Wait()
		if most := int64(2 * len(n.partitions)); writes.Load() > most {
			t.Errorf("%d writes, want at most %d", writes.Load(), most)
		}
	})
}

func TestFlushRunsAfterAPanickedFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q flushQueue
		func() {
			defer func() { _ = recover() }()
			_ = q.do(flushTarget{}, 1, func(flushTarget, object.DBSet) error { panic("a fault") })
		}()
		var flushed object.DBSet
		err := q.do(flushTarget{}, 2, func(_ flushTarget, dbs object.DBSet) error {
			flushed = dbs
			return nil
		})
		if err != nil || flushed != 2 {
			t.Fatalf("the next flush covered %v, and returned %v", flushed, err)
		}
	})
}
