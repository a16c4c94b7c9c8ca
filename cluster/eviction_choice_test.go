package cluster

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/evict"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/testseed"
)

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
	b := start(t, newHeldStore(), nil, 0)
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
			b := start(t, newHeldStore(), nil, 0)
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
			b := start(t, newHeldStore(), nil, 0)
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
			b := start(t, newHeldStore(), nil, 0)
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
			n, err := NewNode(Options{Store: store, ID: 1, Inc: 2, SlotsPerPartition: 16, RaiseCeiling: func(object.HLC) error { return nil }})
			if err != nil {
				t.Fatal(err)
			}
			defer n.Close()
			b := &bench{t: t, node: n}
			if tc.known {
				b.limit(evict.AllKeysLRU, 1<<30)
				population{prefix: "flushed", tag: "k", keys: 100, slots: 5}.write(b)
				if err := n.Flush(keyspace.All, 0, Level{}); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Second)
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
	evict.Remover
	slot object.Slot
}

func (p primaryOfHot) IsPrimary(slot object.Slot) bool { return slot/16 == p.slot/16 }

// A primary whose keys are all in use waits while other primaries evict idle keys. It evicts its own keys if they do not.
func TestPrimaryOfUsedKeysYields(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := start(t, newHeldStore(), nil, 0)
		defer b.node.Close()
		hot, cold := population{prefix: "hot", keys: 100, slots: 1}, population{prefix: "cold", keys: 400, slots: 1}
		hot.write(b)
		cold.write(b)
		n := b.node
		host := newEvictionHost(n)
		first, _ := hot.call(b, 0, nil)
		e := evict.New(evict.Options{
			Node: primaryOfHot{host, host, first.Slot}, Counts: &n.counts, Rows: n.store, SlotsPerPartition: 16, Now: n.clock.Read, Secret: n.secret,
		})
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
