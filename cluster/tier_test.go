package cluster

import (
	"bytes"
	"errors"
	"runtime/debug"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/memstore"
)

func withTier(o *Options) {
	o.Tier = memstore.Tier{}
}

func spanOfKey(name string) object.Span {
	key := object.AppendRowKey(nil, object.Secret{K0: 1, K1: 2}, slotOf(name), object.KeyRef{Name: []byte(name)}, nil)
	return object.Span{Lo: key, Hi: object.KeyEnd(key)}
}

func (b *brittle) set(list *[]object.Span, spans ...object.Span) {
	b.mu.Lock()
	defer b.mu.Unlock()
	*list = spans
}

// TestColdKeysInAnOutage tries each set of nodes without their tier, and each node as the client's node.
func TestColdKeysInAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, 4, 3, withTier)
		c.must(0, "SET cold v", quorum.All, "OK")
		owns := func(n *Node) bool { return n.counts.Keys(0) > 0 }
		for down := range 1 << len(c.nodes) {
			readable := 0
			for i, b := range c.stores {
				b.set(&b.unreachable, slices.Repeat([]object.Span{spanOfKey("cold")}, down>>i&1)...)
				readable += one(down>>i&1 == 0 && owns(c.nodes[i]))
			}
			for i := range c.nodes {
				c.checkCold(i, readable)
			}
		}
		for _, n := range c.nodes {
			if got := n.Stats().Corrupt; got != 0 {
				t.Errorf("the outage was counted as damage %d times", got)
			}
		}
	})
}

func (c *testCluster) checkCold(node, readable int) {
	c.t.Helper()
	for less, level := range []quorum.Level{quorum.One, quorum.Quorum, quorum.All} {
		got, err := c.run(node, "GET cold", level)
		if readable > less && (got != "v" || err != nil) || readable <= less && !errors.Is(err, object.ErrUnreachable) {
			c.t.Errorf("GET at %v on node %d, with %d readable replicas: %q, %v", level, node, readable, got, err)
		}
	}
	keys := 0
	err := c.nodes[node].Keyspace().Keys(keyspace.All, 0, func([]byte) bool { keys++; return true })
	if readable > 1 && err != nil || err == nil && keys != 1 || err != nil && !errors.Is(err, object.ErrUnreachable) {
		c.t.Errorf("KEYS on node %d, with %d readable replicas: %d keys, %v", node, readable, keys, err)
	}
}

func TestSharedDamageIsNotCutOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, 3, 3, withTier)
		c.must(0, "SET cold v", quorum.All, "OK")
		span, a, b := spanOfKey("cold"), c.stores[0], c.stores[1]
		expect := func(when string, healed uint64) {
			<-time.After(10 * time.Second)
			if s := c.nodes[0].scrubber.Status(); s.Healed != healed || s.Lost != 0 || s.Damaged != 1-healed {
				t.Fatalf("%s: %+v", when, s)
			}
		}
		a.set(&a.damaged, span)
		b.set(&b.unreachable, span)
		c.nodes[0].scrubber.Request()
		expect("another owner has an outage", 0)
		b.set(&b.damaged, span)
		b.set(&b.unreachable)
		expect("it has damage that it has not noticed", 0)
		c.nodes[1].scrubber.Request()
		expect("it has noticed the damage", 0)
		a.set(&a.damaged)
		b.set(&b.damaged)
		expect("the objects are restored, and both owners still want to cut", 0)
		c.nodes[1].scrubber.Request()
		expect("the other owner has found its rows intact", 1)
		c.must(0, "GET cold", quorum.All, "v")
	})
}

// scanless is a store whose data rows cannot be scanned.
type scanless struct{ *brittle }

func (s scanless) Left() object.Rows { return s }

func (s scanless) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	if len(lo) > 0 && lo[0] == object.SpaceData {
		return object.ErrUnreachable
	}
	return s.brittle.Scan(lo, hi, fn)
}

func TestEmptyPartitionsAreCountedInAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, 1, 1, withTier)
		c.must(0, "SET cold v", quorum.One, "OK")
		synctest.Wait()
		c.nodes[0].Close()
		c.nodes[0] = c.newNode(0, withTier, func(o *Options) { o.Store, o.Inc = scanless{c.stores[0]}, 1000 })
		if counts := &c.nodes[0].counts; !counts.Complete() || counts.Keys(0) != 1 {
			t.Errorf("%d keys, complete: %t", counts.Keys(0), counts.Complete())
		}
	})
}

func TestExpiryEntriesOutlastAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, 1, 1, withTier)
		c.must(0, "SETEX cold v", quorum.One, "OK")
		c.must(0, "SETEX local v", quorum.One, "OK")
		synctest.Wait()
		b, due := c.stores[0], c.nodes[0].sweeper.Finder
		b.set(&b.unreachable, spanOfKey("cold"))
		for want := 1; want <= 2; want++ {
			if rows, _, err := due.Find(int64(want)<<46, 10); len(rows) != want || err != nil {
				t.Errorf("%d rows are due, want %d: %v", len(rows), want, err)
			}
			b.set(&b.unreachable)
		}
	})
}

// coldRow is a Store and an Engine with the key "cold" in a tier.
type coldRow struct {
	Store
	Engine
	cold, missed atomic.Bool
}

func (r *coldRow) Fetch(key []byte) bool {
	return r.cold.Load() && bytes.Equal(key, spanOfKey("cold").Lo)
}

func (r *coldRow) Warm(key []byte) bool { return r.Fetch(key) && r.cold.Swap(false) }

func (r *coldRow) Get(dst, key []byte) ([]byte, error) {
	if waited := r.Warm(key); waited {
		r.missed.Store(true)
	}
	return r.Store.Get(dst, key)
}

// withoutWrites makes one node acknowledge another key, so it misses a write and gets no hint.
type withoutWrites struct {
	Links
	to object.NodeID
}

func (l withoutWrites) Send(to object.NodeID, m wire.Message) bool {
	if w, ok := m.(*wire.Write); ok && to == l.to {
		other := *w
		other.Rows = slices.Clone(w.Rows)
		other.Rows[0].Ref.Name = []byte("{cold}other")
		m = &other
	}
	return l.Links.Send(to, m)
}

func TestRepairFetchesItsRowsAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var rows [3]coldRow
		var stale object.NodeID
		c := newTestCluster(t, 3, 3, withTier, func(o *Options) {
			r := &rows[o.ID-1]
			stale = object.NodeID(o.Ring.Lookup(ring.Slot(slotOf("cold")))[2])
			r.Store, r.Engine = o.Store, memstore.Engine{Rows: r}
			o.Store, o.Engine = r, r
			o.Links = withoutWrites{o.Links, stale}
		})
		c.must(0, "SET cold v", quorum.Quorum, "OK")
		<-time.After(30 * time.Second)
		for i := range rows {
			rows[i].cold.Store(true)
		}
		c.nodes[0].Repairer().RepairAll([]int{int(c.Ring.PartitionOf(ring.Slot(slotOf("cold"))))})
		<-time.After(time.Minute)
		c.must(int(stale-1), "GET cold", quorum.One, "v")
		for i := range rows {
			if rows[i].missed.Load() {
				t.Errorf("node %d has waited for the tier in a step", i+1)
			}
		}
	})
}

// withHeads gives every packed key a head, which stays readable in an outage.
func withHeads(o *Options) {
	o.Engine = headEngine{memstore.Engine{Rows: o.Store}, o.Store.(*brittle).Locked}
}

type headEngine struct {
	memstore.Engine
	local *memstore.Locked
}

func (e headEngine) PackedHead(key []byte) (head object.KeyRow, packBytes int) {
	row, err := e.local.Get(nil, key)
	if err != nil || row == nil {
		return object.KeyRow{}, 0
	}
	if head.DecodeRow(row) != nil || head.Packed == nil {
		return object.KeyRow{}, 0
	}
	head.Packed, packBytes = nil, len(head.Packed)
	return head, packBytes
}

// setExpiringHash writes the hash h with a TTL of 10 s.
func (b *bench) setExpiringHash() {
	b.onField("h", "f", func(m *object.Mutation, in *object.Input, sub []byte) {
		m.SetElement(0, sub, []byte("v"))
		m.Expire(0, in.Now()+10_000)
	})
	synctest.Wait()
}

func TestExpiredPackIsNotRead(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		for _, level := range []quorum.Level{quorum.Quorum, quorum.Linear} { // after a write at LINEAR, the sweep uses the register
			synctest.Test(t, func(t *testing.T) {
				c := newTestCluster(t, nodes, nodes, withTier, withHeads)
				log, first := c.watchExpiry(), c.primaryOf("h")
				first.at(level, &fieldOp{key: "h", value: "v"})
				first.setExpiringHash()
				time.Sleep(9 * time.Second)
				for _, b := range c.stores {
					b.set(&b.unreachable, spanOfKey("h"))
				}
				time.Sleep(2 * time.Second)
				synctest.Wait()
				for _, b := range c.stores {
					b.set(&b.unreachable)
				}
				c.wantSwept(0)
				if got := log.of("h"); got != "expired" {
					t.Errorf("%d nodes, written at %v: the events are %q", nodes, level, got)
				}
			})
		}
	}
}

func TestPackOutlivesMissedPersist(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, 3, 3, withTier, withHeads)
		first := c.primaryOf("h")
		first.setExpiringHash()
		c.cutOff(first, true)
		time.Sleep(5 * time.Second)
		second := c.primaryOf("h")
		second.onField("h", "other", func(m *object.Mutation, _ *object.Input, _ []byte) { m.Expire(0, 0) })
		time.Sleep(10 * time.Second)
		c.cutOff(second, true) // with its hint
		c.cutOff(first, false)
		time.Sleep(10 * time.Second)
		c.wantSwept(1)
		if got := first.at(quorum.One, &fieldOp{key: "h"}); got.value != "v" || first.node.Stats().Corrupt != 0 {
			t.Errorf("the field is %+v, after %d failed writes", got, first.node.Stats().Corrupt)
		}
	})
}

// coldElements is a Store that counts the scans of the elements of the key h, once cold is set. The first scan stands for a download.
type coldElements struct {
	Store
	cold   atomic.Bool
	scans  atomic.Int64
	locked atomic.Bool // during the download
}

func (c *coldElements) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	first, _ := object.ElementRange(spanOfKey("h").Lo)
	if c.cold.Load() && bytes.Equal(lo, first) && c.scans.Add(1) == 1 {
		c.locked.Store(bytes.Contains(debug.Stack(), []byte("cluster/dynamo"))) // the core runs only under the lock
	}
	return c.Store.Scan(lo, hi, fn)
}

func TestDroppedElementsAreFetchedAhead(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		for fields, scanned := range map[int]bool{1: false, 40: true, 300: false} { // packed, short and long
			synctest.Test(t, func(t *testing.T) {
				stores := make([]coldElements, nodes)
				c := newTestCluster(t, nodes, nodes, withTier, func(o *Options) { stores[o.ID-1].Store, o.Store = o.Store, &stores[o.ID-1] })
				first := c.primaryOf("h")
				for i := range fields {
					first.onField("h", strconv.Itoa(i), func(m *object.Mutation, _ *object.Input, sub []byte) { m.SetElement(0, sub, make([]byte, 200)) })
				}
				first.setExpiringHash()
				for i := range stores {
					stores[i].cold.Store(true)
				}
				time.Sleep(150 * time.Second) // until the tombstone may be purged
				for range 2 {
					first.node.Repairer().RepairAll([]int{int(c.Ring.PartitionOf(ring.Slot(slotOf("h"))))})
					time.Sleep(10 * time.Second)
				}
				for i := range stores {
					if s := &stores[i]; s.locked.Load() || (s.scans.Load() > 0) != scanned {
						t.Errorf("%d fields, node %d of %d: %d scans; the first in a step: %t", fields, i+1, nodes, s.scans.Load(), s.locked.Load())
					}
				}
			})
		}
	}
}
