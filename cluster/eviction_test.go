package cluster

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/evict"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/testseed"
)

// Each policy keeps the data within the limit, and evicts the keys that its name says.
func TestLimit(t *testing.T) {
	const cold, hot = 1000, 50
	for _, tc := range []struct {
		policy    evict.Policy
		hot, lone int // of the keys that are used all the time (but for a tenth, since samples are random), and of those without an expiry, at least so many stay
	}{
		{evict.AllKeysLRU, hot, 0}, {evict.AllKeysLFU, hot, 0}, {evict.AllKeysRandom, 0, 0},
		{evict.VolatileLRU, hot, cold / 2}, {evict.VolatileLFU, hot, cold / 2}, {evict.VolatileRandom, 0, cold / 2}, {evict.VolatileTTL, hot, cold / 2},
	} {
		t.Run(tc.policy.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := start(t, newHeldStore(), nil, 0)
				defer b.node.Close()
				for i := range hot {
					b.set(0, fmt.Sprint("hot", i), "v", 100*time.Hour)
				}
				b.node.evictor.SetLimit(evict.Limit{Bytes: 1 << 30, Policy: tc.policy.String(), Samples: 5})
				for i := range cold {
					ttl := time.Duration(i%2) * time.Hour
					b.set(0, fmt.Sprint("cold", i), "v", ttl)
					for j := range i % 20 / 19 * hot { // in every twentieth round
						b.get(0, fmt.Sprint("hot", j))
					}
					time.Sleep(10 * time.Millisecond)
				}
				for i := range hot {
					b.get(0, fmt.Sprint("hot", i))
				}
				all := b.node.DataBytes()
				b.node.evictor.SetLimit(evict.Limit{Bytes: all * 6 / 10, Policy: tc.policy.String(), Samples: 5})
				time.Sleep(10 * time.Second)
				if got := b.node.DataBytes(); got > all*61/100 || got < all*55/100 {
					t.Errorf("%d bytes of %d are left, the limit is 60 %%", got, all)
				}
				left, lone := 0, 0
				for i := range hot {
					_, ok := b.get(0, fmt.Sprint("hot", i))
					left += one(ok)
				}
				for i := range cold {
					if _, ok := b.get(0, fmt.Sprint("cold", i)); ok && i%2 == 0 {
						lone++
					}
				}
				if left < tc.hot*9/10 || lone < tc.lone {
					t.Errorf("%d hot keys are left, %d without an expiry; want %d and %d", left, lone, tc.hot*9/10, tc.lone)
				}
				if gone := b.node.evictor.Count(); gone < cold/3 || b.node.evictor.Full() {
					t.Errorf("%d evicted, full: %v", gone, b.node.evictor.Full())
				}
			})
		})
	}
}

// Clients that write faster than keys can be evicted wait for it.
func TestLimitHoldsWritersUp(t *testing.T) { synctest.Test(t, testLimitHoldsWritersUp) }

func testLimitHoldsWritersUp(t *testing.T) {
	b := start(t, newHeldStore(), nil, 0)
	defer b.node.Close()
	const some, writers = 2000, 8
	each := testseed.Size(5*some, some/2)
	for i := range some {
		b.set(0, fmt.Sprintf("old%08d", i), "v", 0)
	}
	b.node.evictor.SetLimit(evict.Limit{Bytes: b.node.DataBytes(), Policy: evict.AllKeysRandom.String(), Samples: 5})
	b.set(0, "one too many", "v", 0)
	for b.node.evictor.Count() == 0 { // it has not seen the limit yet
		time.Sleep(time.Millisecond)
	}
	var most atomic.Int64
	var done sync.WaitGroup
	for w := range writers {
		done.Go(func() {
			for i := range each {
				b.set(0, fmt.Sprintf("%03d%08d", w, i), "v", 0)
				if now := b.node.counts.Keys(0); now > most.Load() {
					most.Store(now)
				}
			}
		})
	}
	done.Wait()
	if most.Load() > some*105/100 {
		t.Errorf("there were %d keys, the limit is that of %d", most.Load(), some)
	}
	if b.node.evictor.Count() < int64(writers*each-some) {
		t.Errorf("%d evicted of %d", b.node.evictor.Count(), writers*each)
	}
}

// One large element among many small ones counts as what it is.
func TestLimitWithOneLargeElement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := start(t, newHeldStore(), nil, 0)
		defer b.node.Close()
		b.node.evictor.SetLimit(evict.Limit{Bytes: 1 << 20, Policy: evict.AllKeysLRU.String(), Samples: 5})
		b.hash("log", 3000, 0)
		b.setField("log", "", strings.Repeat("x", 200_000), 0)
		time.Sleep(10 * time.Second)
		if n := b.node.evictor.Count(); n != 0 {
			t.Errorf("%d keys were evicted with %d bytes of data", n, b.node.DataBytes())
		}
		b.setField("log", "more", strings.Repeat("x", 1<<20), 0) // no new key
		synctest.Wait()
		if n := b.node.evictor.Count(); n != 1 || b.node.DataBytes() != 0 {
			t.Errorf("%d keys were evicted, %d bytes are left", n, b.node.DataBytes())
		}
	})
}

// Without eviction the write that exceeds the limit is the last, and a delete makes the next one possible at once.
func TestFullAtOnce(t *testing.T) { synctest.Test(t, testFullAtOnce) }

func testFullAtOnce(t *testing.T) {
	b := start(t, newHeldStore(), nil, 0)
	defer b.node.Close()
	b.node.evictor.SetLimit(evict.Limit{Bytes: 100_000})
	for i := range 500 {
		b.set(0, fmt.Sprint("small", i), "v", 0)
	}
	if b.node.evictor.Full() {
		t.Fatalf("full with %d bytes", b.node.DataBytes())
	}
	if b.set(0, "small0", strings.Repeat("x", 100_000), 0); !b.node.evictor.Full() {
		t.Fatalf("not full with %d bytes", b.node.DataBytes())
	}
	if b.del("small0"); b.node.evictor.Full() {
		t.Fatalf("still full with %d bytes", b.node.DataBytes())
	}
}

// A hash whose fields have all expired is evicted before any live key, and does not count as an evicted key.
func TestDeadHashesAreEvictedFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := start(t, newHeldStore(), nil, 0)
		defer b.node.Close()
		b.node.stop() // the sweep would be first
		for i := range 20 {
			b.set(0, fmt.Sprint("live", i), "v", 0)
			b.expiring(fmt.Sprint("dead", i), 2, 2)
		}
		time.Sleep(time.Minute)
		limit := evict.Limit{Bytes: b.node.DataBytes() * 2 / 3, Policy: evict.AllKeysRandom.String(), Samples: 5}
		b.node.evictor.SetLimit(limit)
		go b.node.evictor.Run(t.Context())
		synctest.Wait()
		if live := b.scanAll(0, 100); len(live) != 20 || b.node.evictor.Count() != 0 || b.node.DataBytes() > limit.Bytes {
			t.Errorf("%d live keys are left, %d were evicted, %d of %d bytes", len(live), b.node.evictor.Count(), b.node.DataBytes(), limit.Bytes)
		}
	})
}

// slowDeletes is a node at which each batch of evictions takes 50 ms.
type slowDeletes struct{ evict.Node }

func (s slowDeletes) Delete(keys []object.RowKey) []error {
	time.Sleep(50 * time.Millisecond)
	return s.Node.Delete(keys)
}

// failingDeletes is a node that cannot evict.
type failingDeletes struct{ evict.Node }

func (failingDeletes) Delete(keys []object.RowKey) []error {
	return slices.Repeat([]error{ErrOverloaded}, len(keys))
}

// evictorWith runs a second evictor for a node with so many keys, whose limit is half of their size.
func evictorWith(t *testing.T, keys int, wrap func(evict.Node) evict.Node) (*evict.Evictor, func(key string, bytes int)) {
	store := newHeldStore()
	b := start(t, store, nil, 0)
	t.Cleanup(b.node.Close)
	for i := range keys {
		b.set(0, fmt.Sprint("k", i), "v", 0)
	}
	n := b.node
	host := newEvictionHost(n)
	host.evicted = func(object.KeyRef) {}
	e := evict.New(evict.Options{
		Node: wrap(host), Counts: &n.counts, Rows: store, SlotsPerPartition: n.Ring().SlotsPerPartition(), Now: n.clock.Read, Logger: n.log,
	})
	e.SetLimit(evict.Limit{Bytes: n.DataBytes() / 2, Policy: evict.AllKeysRandom.String(), Samples: 5})
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { e.Run(t.Context()) })
	synctest.Wait()
	return e, func(key string, bytes int) {
		b.set(0, key, strings.Repeat("v", bytes), 0)
		e.Resized(n.DataBytes())
	}
}

// While the excess of a lowered limit is evicted, writers wait only if the excess grows.
func TestLoweredLimitHoldsUpOnlyGrowth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, set := evictorWith(t, 500, func(n evict.Node) evict.Node { return slowDeletes{n} })
		if set("k0", 1); e.Behind() {
			t.Error("an overwrite waits")
		}
		if set("large", 5000); !e.Behind() {
			t.Error("a write that adds to the excess does not wait")
		}
	})
}

// notPrimary runs no write, as a node that has not regained the permission to write.
type notPrimary struct{}

func (notPrimary) Start(c *Call)  { c.Err = dynamo.ErrNotForwardable }
func (notPrimary) Finish([]*Call) {}

// A returning node neither reports an error nor refuses writes while another node evicts in its place.
func TestEvictionIsLeftToTheActingPrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, set := evictorWith(t, 100, func(n evict.Node) evict.Node {
			n.(*evictionHost).calls = notPrimary{}
			return n
		})
		set("more", int(e.MaxBytes()/2))
		if time.Sleep(time.Second); e.Full() || e.Behind() {
			t.Errorf("full: %v, behind: %v", e.Full(), e.Behind())
		}
	})
}

// A node whose evictions fail holds no writer up, and refuses writes only once the data has grown by a quarter of the limit.
func TestFailingEvictionsKeepALimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, set := evictorWith(t, 100, func(n evict.Node) evict.Node { return failingDeletes{n} })
		for i, wantFull := range []bool{false, true} {
			set(fmt.Sprint("more", i), int(e.MaxBytes()/7))
			if time.Sleep(time.Second); e.Full() != wantFull || e.Behind() {
				t.Errorf("after write %d: full: %v, behind: %v", i, e.Full(), e.Behind())
			}
		}
	})
}
