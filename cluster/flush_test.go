package cluster

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

func flushAll(t *testing.T, n *Node) (tombstones int) {
	t.Helper()
	if err := n.Flush(-1, quorum.Choice{Level: quorum.Quorum}); err != nil {
		t.Fatal(err)
	}
	n.partitions.eachLocked(func(p *partition) {
		for db := range object.FirstDBs(object.DefaultDBs).All() {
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
	if got, all := flushAll(t, c.nodes[0]), len(c.nodes[0].partitions)*object.DefaultDBs; got > all/2 {
		t.Errorf("a flush of one key has written %d of %d tombstones", got, all)
	}
	c.must(1, "GET k", quorum.All, "")
}

// flush returns how many tombstones a flush has raised.
func (b *bench) flush(db int) (raised int) {
	b.t.Helper()
	before := b.tombstones()
	if err := b.node.Flush(db, quorum.Choice{}); err != nil {
		b.t.Error(err)
	}
	for i, stamp := range b.tombstones() {
		raised += one(stamp != before[i])
	}
	return raised
}

func (b *bench) tombstones() (all []object.Stamp) {
	b.node.partitions.eachLocked(func(p *partition) {
		for db := range object.FirstDBs(object.DefaultDBs).All() {
			all = append(all, p.tombstoneLocked(db))
		}
	})
	return all
}

// flushCount is a RowWatch that counts flushes.
type flushCount struct{ atomic.Int64 }

func (*flushCount) Watches() bool                 { return true }
func (*flushCount) Changed([][]byte, any)         {}
func (*flushCount) Receive(object.NodeID, []byte) {}

func (c *flushCount) Flushed() { c.Add(1) }

// The first partition always gets tombstones, so that tracking clients are notified.
func TestStandaloneFlushSkipsEmptyPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, notified := start(t, newHeldStore(), 0), new(flushCount)
		defer func() { b.node.Close() }()
		b.node.WatchRows(notified)
		for _, step := range []struct {
			set            []uint8 // the databases that get the keys a and ab, in two partitions
			db, tombstones int
		}{
			{nil, 0, 1},
			{[]uint8{0}, 0, 1 + 2},
			{[]uint8{0, 3}, 3, 1 + 2},
			{nil, 3, 1},
			{[]uint8{5}, -1, object.DefaultDBs + 2 + 2},
		} {
			for _, db := range step.set {
				b.set(db, "a", "v", 0)
				b.set(db, "ab", "v", time.Hour)
			}
			synctest.Wait() // a partition that is busy in the background counts as occupied
			if got, times := b.flush(step.db), notified.Swap(0); got != step.tombstones || times != 1 {
				t.Errorf("%v: %d tombstones, %d notifications", step, got, times)
			}
		}
		b.node.Close()
		b = start(t, b.store, b.node.Latest())
		for db := range object.FirstDBs(object.DefaultDBs).All() {
			_, first := b.get(db, "a")
			if _, second := b.get(db, "ab"); first || second || b.node.counts.Keys(db) != 0 {
				t.Errorf("database %d has keys after a restart", db)
			}
		}
	})
}

// A crash could undo the deletion, and keep the flush.
func TestFlushCoversDeletionsThatAreNotDurable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := start(t, newHeldStore(), 0)
		defer b.node.Close()
		b.set(0, "a", "v", 0)
		synctest.Wait()
		b.store.held = true
		var clients sync.WaitGroup
		clients.Go(func() { b.del("a") })
		synctest.Wait()
		clients.Go(func() {
			if got := b.flush(0); got != 1+1 {
				t.Errorf("%d tombstones", got)
			}
		})
		synctest.Wait()
		b.store.Release()
		clients.Wait()
	})
}

// A flush that leaves no key removes the rows at once if they are many, large, damaged or not counted, or if the disk is full.
func TestStandaloneFlushDropsRows(t *testing.T) {
	for name, prepare := range map[string]func(*bench){
		"large": func(b *bench) { b.set(0, "a", strings.Repeat("v", leastDropBytes), 0) },
		"many": func(b *bench) {
			for i := range leastDropKeys {
				b.set(uint8(i%2), fmt.Sprint("k", i), "v", 0)
			}
		},
		"damaged": func(b *bench) {
			b.node.scrubber.Found(b.node.partitions.span(b.node.partitions.of(slotOf("a")).number))
		},
		"disk full": func(b *bench) { b.node.writable = func() error { return errors.New("full") } },
		"not counted": func(b *bench) {
			b.node.counts.BeginRecount()
			for slot := range object.Slot(object.SlotCount) {
				b.node.counts.Replace(slot, 0, keyspace.Tally{}, 0)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := start(t, newHeldStore(), 0)
				defer b.node.Close()
				b.set(0, "a", "v", 0)
				synctest.Wait()
				prepare(b)
				b.flush(-1)
				key := object.AppendRowKey(nil, b.node.secret, slotOf("a"), object.KeyRef{Name: []byte("a")}, nil)
				if row, err := b.store.Get(nil, key); row != nil || err != nil {
					t.Errorf("%d bytes of the row are left: %v", len(row), err)
				}
			})
		})
	}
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
		if got, all := flushAll(t, c.nodes[0]), len(c.nodes[0].partitions)*object.DefaultDBs; got > all/2 {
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
		if err := n.Flush(0, quorum.Choice{Level: quorum.Quorum}); err != nil {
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
				if err := n.Flush(int(db), quorum.Choice{Level: quorum.Quorum}); err != nil {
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
			_ = q.do(quorum.Choice{}, object.DBSetOf(0), func(quorum.Choice, object.DBSet) error { panic("a fault") })
		}()
		var flushed object.DBSet
		err := q.do(quorum.Choice{}, object.DBSetOf(1), func(_ quorum.Choice, dbs object.DBSet) error {
			flushed = dbs
			return nil
		})
		if err != nil || flushed != object.DBSetOf(1) {
			t.Fatalf("the next flush covered %v, and returned %v", flushed, err)
		}
	})
}
