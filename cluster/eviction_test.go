package cluster

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/keyspace/evict"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/testseed"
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
				b := start(t, newHeldStore(), 0)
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
	b := start(t, newHeldStore(), 0)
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
		b := start(t, newHeldStore(), 0)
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
	b := start(t, newHeldStore(), 0)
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
		b := start(t, newHeldStore(), 0)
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

func (s slowDeletes) Remove(victims []evict.Victim, bytes int64) {
	time.Sleep(50 * time.Millisecond)
	s.Node.Remove(victims, bytes)
}

// failingDeletes is a node that cannot evict.
type failingDeletes struct{ evict.Node }

func (failingDeletes) Remove(victims []evict.Victim, _ int64) {
	for i := range victims {
		victims[i].Err = request.ErrOverloaded
	}
}

// evictorWith runs a second evictor for a node with so many keys, whose limit is half of their size.
func evictorWith(t *testing.T, keys int, wrap func(evict.Node) evict.Node) (*evict.Evictor, func(key string, bytes int)) {
	store := newHeldStore()
	b := start(t, store, 0)
	t.Cleanup(b.node.Close)
	for i := range keys {
		b.set(0, fmt.Sprint("k", i), "v", 0)
	}
	n := b.node
	host := newEvictionHost(n)
	host.evicted = func() {}
	o := testEvictorOptions(n, wrap(host))
	o.Rows = store
	e := evict.New(o)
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

func (notPrimary) Start(c *Call)  { c.Err = request.ErrNotForwardable }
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

// population is keys that are alike.
type population struct {
	prefix string
	tag    string // populations with the same tag share their slots; the default is the prefix
	db     uint8
	keys   int
	slots  int // 1 is a hash tag
	ttl    time.Duration
	bytes  int
}

func (p population) call(b *bench, i int, do func(*object.Mutation, *object.Input)) (*Call, *op) {
	name := fmt.Sprint(p.prefix, i)
	c, o := b.call(name, do != nil, do)
	o.ref.DB = p.db
	c.Slot = object.Slot(crc32.ChecksumIEEE(fmt.Append(nil, cmp.Or(p.tag, p.prefix), i%p.slots)) % object.SlotCount)
	return c, o
}

func (p population) write(b *bench) {
	value := []byte(strings.Repeat("v", max(1, p.bytes)))
	for i := range p.keys {
		c, _ := p.call(b, i, func(m *object.Mutation, in *object.Input) {
			m.Set(0, value, int64(one(p.ttl > 0))*(in.Now()+p.ttl.Milliseconds()))
		})
		b.run(c)
	}
}

// use records a use of each key, as the server does after a command.
func (p population) use(b *bench) {
	for i := range p.keys {
		c, o := p.call(b, i, nil)
		b.node.evictor.Used([]evict.Use{{Key: o.ref, Found: true}}, func(object.KeyRef) object.Slot { return c.Slot })
	}
}

func (p population) left(b *bench) (keys int) {
	for i := range p.keys {
		c, o := p.call(b, i, nil)
		b.run(c)
		keys += one(o.had)
	}
	return keys
}

func (b *bench) limit(policy evict.Policy, bytes int64) {
	b.node.evictor.SetLimit(evict.Limit{Bytes: bytes, Policy: policy.String(), Samples: 5})
}

func inBubble(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

// Used keys outlive idle keys, wherever the keys are and wherever their names come from.
func TestWhichKeysSurvive(t *testing.T) {
	for _, layout := range []struct {
		name      string
		hot, cold population
	}{
		{"tagged idle keys", population{slots: 100}, population{slots: 1}},
		{"tagged used keys in database 1", population{db: 1, slots: 1}, population{db: 1, slots: 50}},
		{"one slot in two databases", population{tag: "t", slots: 1}, population{tag: "t", db: 15, slots: 1}},
		{"one slot in database 1", population{tag: "t", db: 1, slots: 1}, population{tag: "t", db: 1, slots: 1}},
	}[:testseed.Size(4, 2)] {
		for policy := evict.AllKeysLRU; policy <= evict.VolatileTTL; policy++ {
			for _, ttl := range []time.Duration{0, time.Hour} {
				for _, known := range []bool{false, true} { // false: the keys are older than the limit, as after a restart
					if policy == evict.AllKeysRandom || policy == evict.VolatileRandom || policy.Volatile() && (ttl == 0 || known) {
						continue
					}
					hot, cold := layout.hot, layout.cold
					hot.keys, cold.keys, hot.ttl, cold.ttl = 100, 300, 2*ttl, ttl
					hot.prefix, cold.prefix = "hot", "cold"
					inBubble(t, fmt.Sprintf("%s/%s/ttl %s/known %v", layout.name, policy, ttl, known), func(t *testing.T) {
						wantSurvivors(t, policy, hot, cold, known)
					})
				}
			}
		}
	}
}

func wantSurvivors(t *testing.T, policy evict.Policy, hot, cold population, known bool) {
	b := start(t, newHeldStore(), 0)
	defer b.node.Close()
	if known {
		b.limit(policy, 1<<30)
	}
	hot.write(b)
	cold.write(b)
	b.limit(policy, 1<<30)
	time.Sleep(300 * time.Millisecond)
	hot.use(b)
	hot.use(b)
	b.limit(policy, b.node.DataBytes()*6/10)
	time.Sleep(200 * time.Millisecond)
	if hotLeft, coldLeft := hot.left(b), cold.left(b); hotLeft < hot.keys*97/100 || coldLeft > cold.keys/2 {
		t.Errorf("%d of %d used keys are left, and %d of %d idle keys", hotLeft, hot.keys, coldLeft, cold.keys)
	}
}

// A random policy takes the same share of all kinds of keys.
func TestRandomEvictionIsEven(t *testing.T) {
	for _, policy := range []evict.Policy{evict.AllKeysRandom, evict.VolatileRandom} {
		synctest.Test(t, func(t *testing.T) {
			b := start(t, newHeldStore(), 0)
			defer b.node.Close()
			all := []population{
				{prefix: "a", keys: 400, slots: 1, ttl: time.Hour},
				{prefix: "b", keys: 400, slots: 400, db: 1, ttl: time.Hour},
				{prefix: "c", keys: 400, slots: 3, db: 2, ttl: time.Duration(one(policy.Volatile())) * time.Hour},
			}
			for _, p := range all {
				p.write(b)
			}
			b.limit(policy, b.node.DataBytes()/2)
			time.Sleep(200 * time.Millisecond)
			for _, p := range all {
				if left := p.left(b); left < 100 || left > 300 {
					t.Errorf("%s: %d of %d keys are left of %+v", policy, left, p.keys, p)
				}
			}
		})
	}
}

// A volatile policy finds few large keys among many small keys, evicts no more of them than needed, and gives up only when none is left.
func TestFewKeysExpire(t *testing.T) {
	for policy := evict.VolatileLRU; policy <= evict.VolatileTTL; policy++ {
		synctest.Test(t, func(t *testing.T) {
			b := start(t, newHeldStore(), 0)
			defer b.node.Close()
			counters := population{prefix: "counter", keys: 2000, slots: 4}
			pages := population{prefix: "page", keys: 12, slots: 4, ttl: time.Hour, bytes: 10_000}
			counters.write(b)
			pages.write(b)
			for want := pages.keys - 1; want >= -1; want-- {
				b.limit(policy, b.node.DataBytes()-5000)
				time.Sleep(100 * time.Millisecond)
				if left, full := pages.left(b), b.node.evictor.Full(); left != max(0, want) || full != (want < 0) {
					t.Errorf("%s: %d pages are left, want %d; full: %v", policy, left, want, full)
				}
			}
			if left := counters.left(b); left != counters.keys {
				t.Errorf("%s: %d keys without an expiry are left", policy, left)
			}
		})
	}
}

// A candidate stays if it is used or loses its expiry after it was sampled.
func TestCandidatesAreCheckedAgain(t *testing.T) {
	for _, tc := range []struct {
		policy evict.Policy
		ttl    time.Duration
	}{{evict.AllKeysLRU, time.Hour}, {evict.VolatileRandom, 0}, {evict.VolatileTTL, 9 * time.Hour}} {
		inBubble(t, tc.policy.String(), func(t *testing.T) {
			b := start(t, newHeldStore(), 0)
			defer b.node.Close()
			b.limit(tc.policy, 1<<30)
			saved := population{prefix: "saved", keys: 30, slots: 1, ttl: time.Hour}
			saved.write(b)
			time.Sleep(300 * time.Millisecond)
			population{prefix: "other", keys: 150, slots: 1, ttl: 2 * time.Hour}.write(b)
			b.limit(tc.policy, b.node.DataBytes()-1)
			time.Sleep(300 * time.Millisecond)

			b.limit(tc.policy, 1<<30)
			saved.ttl = tc.ttl
			saved.write(b)
			saved.use(b)
			b.limit(tc.policy, b.node.DataBytes()*2/3)
			time.Sleep(200 * time.Millisecond)
			if left, evicted := saved.left(b), b.node.evictor.Count(); left != saved.keys || evicted < 50 {
				t.Errorf("%s: %d of %d keys are left, after %d evictions", tc.policy, left, saved.keys, evicted)
			}
		})
	}
}

// valueCounter counts the reads of large rows, and of missing keys.
type valueCounter struct {
	Store
	values atomic.Int64
}

const countedValue = 1000

func (s *valueCounter) Get(dst, key []byte) ([]byte, error) {
	row, err := s.Store.Get(dst, key)
	s.values.Add(int64(one(len(row) > countedValue || row == nil && len(key) > object.ScanKeyLen)))
	return row, err
}

func (s *valueCounter) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	return s.Store.Scan(lo, hi, func(key, row []byte) bool {
		s.values.Add(int64(one(len(row) > countedValue)))
		return fn(key, row)
	})
}

func (s *valueCounter) Left() object.Rows { return s }

// Only the deletion of a key reads its row, and only once.
func TestEvictionAndExpiryReadOnlyTheirVictims(t *testing.T) {
	for _, tc := range []struct {
		name          string
		ttl           time.Duration
		known, expire bool
	}{
		{"names in the index", time.Hour, false, false},
		{"names in memory, after a flush", 0, true, false},
		{"expiry", 100 * time.Millisecond, false, true},
	} {
		inBubble(t, tc.name, func(t *testing.T) {
			store := &valueCounter{Store: newHeldStore()}
			n, err := newTestNode(Options{Store: store, ID: 1, Inc: 2, SlotsPerPartition: 16, RaiseCeiling: func(object.HLC) error { return nil }})
			if err != nil {
				t.Fatal(err)
			}
			defer n.Close()
			b := &bench{t: t, node: n}
			if tc.known {
				b.limit(evict.AllKeysLRU, 1<<30)
				population{prefix: "flushed", tag: "k", keys: 100, slots: 5}.write(b)
				if err := n.Flush(0, quorum.Choice{}); err != nil {
					t.Fatal(err)
				}
				time.Sleep(2500 * time.Millisecond) // the purge of the flushed rows reads values too
			}
			population{prefix: "k", keys: 300, slots: 5, ttl: tc.ttl, bytes: countedValue}.write(b)
			store.values.Store(0)
			if !tc.expire {
				b.limit(evict.AllKeysLRU, n.DataBytes()/2)
			}
			time.Sleep(500 * time.Millisecond)
			if deleted, read := 300-n.counts.Keys(0), store.values.Load(); deleted < 150 || read > deleted {
				t.Errorf("%s: %d values were read to delete %d keys", tc.name, read, deleted)
			}
		})
	}
}

// primaryOfHot leads one slot of a node's data.
type primaryOfHot struct {
	evict.Node
	slot object.Slot
}

func (p primaryOfHot) IsPrimary(slot object.Slot) bool {
	return int(slot)/benchSlots() == int(p.slot)/benchSlots()
}

// A primary whose keys are all in use waits while other primaries evict idle keys. It evicts its own keys if they do not.
func TestPrimaryOfUsedKeysYields(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := start(t, newHeldStore(), 0)
		defer b.node.Close()
		hot, cold := population{prefix: "hot", keys: 100, slots: 1}, population{prefix: "cold", keys: 400, slots: 1}
		hot.write(b)
		cold.write(b)
		n := b.node
		host := newEvictionHost(n)
		first, _ := hot.call(b, 0, nil)
		e := evict.New(testEvictorOptions(n, primaryOfHot{host, first.Slot}))
		host.evicted = e.Evicted
		e.SetLimit(evict.Limit{Bytes: n.DataBytes() / 2, Policy: evict.AllKeysLRU.String(), Samples: 5})
		for i := range hot.keys {
			c, o := hot.call(b, i, nil)
			e.Used([]evict.Use{{Key: o.ref, Found: true}}, func(object.KeyRef) object.Slot { return c.Slot })
		}
		go e.Run(t.Context())
		for i := range 10 {
			time.Sleep(300 * time.Millisecond)
			c, _ := cold.call(b, i, func(m *object.Mutation, _ *object.Input) { m.Delete(0) })
			b.run(c)
		}
		if e.Count() != 0 || e.Full() {
			t.Errorf("%d used keys were evicted while the data shrank; full: %v", e.Count(), e.Full())
		}
		if time.Sleep(2 * time.Second); e.Count() == 0 {
			t.Error("the node waits for other primaries that evict nothing")
		}
	})
}

// primaryOfSome is a node that leads only some slots. It panics if it is asked to delete a key.
type primaryOfSome struct {
	evict.Node
	slots map[object.Slot]bool
}

func (p primaryOfSome) IsPrimary(slot object.Slot) bool { return p.slots[slot] }

func (primaryOfSome) RemoveExpired() int64 { return 0 }

func (primaryOfSome) Tombstones(object.Slot) (none object.DBStamps) { return none }

// A node without a key to evict takes writes while other primaries can evict keys that it stores.
func TestLimitWhereOthersEvict(t *testing.T) {
	for _, tc := range []struct {
		name    string
		policy  evict.Policy
		leads   bool          // the node is the primary of a key without an expiry
		ttl     time.Duration // of all other keys
		percent int64         // the data as a part of the limit
		full    bool
	}{
		{"primary of nothing", evict.AllKeysLRU, false, 0, 200, false},
		{"primary of nothing, volatile", evict.VolatileLRU, false, time.Hour, 110, false},
		{"primary of no expiring key", evict.VolatileLRU, true, time.Hour, 110, false},
		{"far above the limit", evict.VolatileLRU, true, time.Hour, 130, true},
		{"no key expires", evict.VolatileLRU, false, 0, 110, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := newHeldStore()
				b := start(t, store, 0)
				defer b.node.Close()
				b.set(0, "lasting", "v", 0)
				host := primaryOfSome{slots: map[object.Slot]bool{}}
				for slot := range object.Slot(object.SlotCount) {
					host.slots[slot] = tc.leads && b.node.counts.In(slot, 0).Keys > 0
				}
				for i := range 100 {
					b.set(0, fmt.Sprint("other", i), "v", tc.ttl)
				}
				o := testEvictorOptions(b.node, host)
				o.Rows, o.SlotsPerPartition = store, 1
				o.Now = func() object.HLC { return 0 }
				e := evict.New(o)
				e.SetLimit(evict.Limit{Bytes: b.node.DataBytes() * 100 / tc.percent, Policy: tc.policy.String(), Samples: 5})
				go e.Run(t.Context())
				synctest.Wait()
				if e.Full() != tc.full || e.Behind() {
					t.Errorf("full: %v, want %v; writes are throttled: %v", e.Full(), tc.full, e.Behind())
				}
			})
		})
	}
}
