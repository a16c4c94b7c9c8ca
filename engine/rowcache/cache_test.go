package rowcache

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/rondokv/rondo/internal/machine"
	"github.com/rondokv/rondo/internal/machine/sizing"
	"github.com/rondokv/rondo/test/testseed"
)

func key(i int) []byte { return fmt.Appendf(nil, "key%06d", i) }

// TestModel runs random calls on the cache and on a map: what the cache answers is what the map holds, and it may only
// answer less. After a Delete it says that there is no row.
func TestModel(t *testing.T) {
	for seed := range testseed.Sample(20) {
		r := rand.New(rand.NewPCG(seed, 1))
		c := newCache(64<<10, nil)
		loan := newTestLoan(t, c, 16<<10)
		model := map[string]string{}
		hits, absent := 0, 0
		for step := range 20_000 {
			k := key(r.IntN(1000))
			c.Prefetch([][]byte{k, key(step % 1000)}) // changes nothing
			switch r.IntN(8) {
			case 0, 1, 2:
				v := fmt.Sprint("row", step, string(make([]byte, r.IntN(200))))
				c.Put(k, []byte(v))
				model[string(k)] = v
			case 3:
				c.Delete(k)
				delete(model, string(k))
			case 4:
				if r.IntN(500) != 0 {
					continue
				}
				lo, hi := key(r.IntN(1000)), key(r.IntN(1000))
				c.DropRange(lo, hi)
				for m := range model {
					if m >= string(lo) && m < string(hi) {
						delete(model, m)
					}
				}
			default:
				v, ok := c.Get(nil, k)
				if ok {
					hits++
				}
				if ok && v == nil {
					absent++
				}
				if want, there := model[string(k)]; ok && (there != (v != nil) || want != string(v)) {
					t.Fatalf("seed %d step %d: %s is %q, want %q", seed, step, k, v, want)
				}
			}
			if seed%2 == 1 && r.IntN(300) == 0 {
				[]func() bool{loan.Grow, loan.Grow, loan.Grow, loan.Shrink}[r.IntN(4)]()
			}
			if step%100 == 0 {
				check(t, c)
			}
		}
		if hits < 500 || absent < 50 {
			t.Errorf("seed %d: %d hits, %d of them on no row: it keeps too little", seed, hits, absent)
		}
	}
}

// check verifies the invariants of every shard.
func check(t *testing.T, c *Cache) {
	t.Helper()
	for i := range c.shards {
		s := &c.shards[i]
		n := 0
		for q := range s.rings {
			if q.used() > q.units {
				t.Fatalf("ring holds %d of %d units", q.used(), q.units)
			}
			at, dead := q.tail, uint64(0)
			for at < q.head {
				place := at % q.units
				r := q.at(place)
				at += uint64(r.units())
				if !r.live() {
					dead += uint64(r.units())
					continue
				}
				n++
				if slot, ok := s.find(r.tag(), r.key()); !ok || uint32(s.index[slot]) != q.location(place) {
					t.Fatalf("record at %d is not what the index finds", place)
				}
			}
			if at != q.head || dead != q.dead {
				t.Fatalf("records end at %d, head is %d; %d units are dead, %d counted", at, q.head, dead, q.dead)
			}
		}
		slots := 0
		for _, slot := range s.index {
			if slot != 0 {
				slots++
			}
		}
		if n != s.count || slots != n {
			t.Fatalf("%d records, count %d, %d slots", n, s.count, slots)
		}
	}
}

// TestScanResistance: rows that are asked for now and then outlive a scan over twenty times what the cache holds.
func TestAFullCacheCopiesLargeRowsOnlyIfTheyAreReadAgain(t *testing.T) {
	c, row := newCache(4<<20, nil), make([]byte, largeRow)
	defer c.Close()
	read := func(i int) (hit bool) {
		if _, hit = c.Get(nil, key(i)); !hit {
			c.Put(key(i), row)
		}
		return hit
	}
	for i := range 3600 {
		read(i % 1200)
	}
	copied, kept := 0, 0
	for i := 1200; i < 1300; i++ {
		if read(i); read(i) {
			copied++
		}
		for range maxCount {
			read(i)
		}
		if read(i) {
			kept++
		}
	}
	if copied > 70 || kept < 70 {
		t.Errorf("of 100 new rows, %d were cached after one read, and %d after many", copied, kept)
	}
}

func TestScanResistance(t *testing.T) {
	c := newCache(1<<20, nil)
	defer c.Close()
	row := make([]byte, 100)
	for range 10 {
		for i := range 1000 {
			if _, ok := c.Get(nil, key(i)); !ok {
				c.Put(key(i), row)
			}
		}
	}
	for i := 10_000; i < 100_000; i++ {
		if _, ok := c.Get(nil, key(i)); !ok {
			c.Put(key(i), row)
		}
		if hot := i / 10 % 1000; i%10 == 0 {
			if _, ok := c.Get(nil, key(hot)); !ok {
				c.Put(key(hot), row)
			}
		}
	}
	kept := 0
	for i := range 1000 {
		if _, ok := c.Get(nil, key(i)); ok {
			kept++
		}
	}
	if kept < 900 {
		t.Errorf("%d of 1000 hot rows outlived the scan", kept)
	}
}

func TestTooBig(t *testing.T) {
	c := newCache(1<<20, nil)
	defer c.Close()
	c.Put(key(1), []byte("small"))
	c.Put(key(1), make([]byte, 1<<20))
	if _, ok := c.Get(nil, key(1)); ok {
		t.Error("a row of the cache's size is kept, or the one before it")
	}
	c.Put(make([]byte, 1<<17), []byte("row"))
	if _, ok := c.Get(nil, make([]byte, 1<<17)); ok {
		t.Error("a key of 128 KB is kept")
	}
	check(t, c)
}

func TestConcurrent(t *testing.T) {
	c := newCache(1<<20, nil)
	defer c.Close()
	var wg sync.WaitGroup
	for w := range 8 {
		wg.Go(func() {
			for i := range 20_000 {
				k := key(i % 3000 * 8)
				c.Put(k, bytes.Clone(k))
				if v, ok := c.Get(nil, k); ok && !bytes.Equal(v, k) {
					t.Errorf("%s is %s", k, v)
				}
				if i%1000 == w {
					c.DropRange(key(0), key(100))
				}
			}
		})
	}
	wg.Wait()
	check(t, c)
	if m := c.Metrics(); m.Hits == 0 || m.Bytes > m.Capacity {
		t.Errorf("%+v", m)
	}
}

// TestRowsAreCopies: what Get gave stays as it was, and what Put took may change.
func TestRowsAreCopies(t *testing.T) {
	c := newCache(1<<20, nil)
	defer c.Close()
	row := []byte("first")
	c.Put(key(1), row)
	got, _ := c.Get([]byte("prefix "), key(1))
	copy(row, "XXXXX")
	c.Put(key(1), []byte("other"))
	if string(got) != "prefix first" {
		t.Errorf("got %q", got)
	}
}

func TestClearAndClose(t *testing.T) {
	c := newCache(1<<20, nil)
	for i := range 3000 {
		c.Put(key(i), key(i))
	}
	c.Clear()
	check(t, c)
	if m := c.Metrics(); m.Entries != 0 {
		t.Fatalf("%+v", m)
	}
	c.Put(key(1), key(2))
	if row, ok := c.Get(nil, key(1)); !ok || string(row) != string(key(2)) {
		t.Fatal("nothing is kept after Clear")
	}
	c.Close()
	c.Put(key(1), key(1))
	if _, ok := c.Get(nil, key(1)); ok {
		t.Fatal("a closed cache answers")
	}
}

func TestRowsThatChangeALittleStayInPlace(t *testing.T) {
	c := newCache(1<<20, nil)
	defer c.Close()
	c.Put(key(1), make([]byte, 400))
	c.Put(key(1), make([]byte, 430))
	before := c.Metrics().Bytes
	for _, n := range []int{460, 490, 430} {
		c.Put(key(1), make([]byte, n))
		if row, _ := c.Get(nil, key(1)); len(row) != n || c.Metrics().Bytes != before {
			t.Errorf("a row of %d bytes has %d, and took %d more", n, len(row), c.Metrics().Bytes-before)
		}
	}
}

func TestFirstOverwriteStaysInPlace(t *testing.T) {
	c := newCache(1<<20, nil)
	defer c.Close()
	for n := range 3 * unit {
		key := []byte{byte(n)}
		c.Put(key, make([]byte, n))
		before := c.Metrics().Bytes
		c.Put(key, make([]byte, n))
		if c.Put(key, make([]byte, n+8)); c.Metrics().Bytes != before {
			t.Errorf("a row of %d bytes has moved", n)
		}
	}
}

func TestUpdateAddsKeysUntilTheCacheIsFull(t *testing.T) {
	c := newCache(64<<10, nil)
	defer c.Close()
	c.Update(key(0), []byte("first"))
	if _, ok := c.Get(nil, key(0)); !ok {
		t.Error("an empty cache did not take a row")
	}
	const keys = 5000
	for i := range keys {
		c.Update(key(i), []byte("old"))
	}
	if _, ok := c.Get(nil, key(keys-1)); ok {
		t.Error("a full cache took a row that nobody has read")
	}
	c.Put(key(keys), []byte("old"))
	c.Update(key(keys), []byte("new"))
	if row, _ := c.Get(nil, key(keys)); string(row) != "new" {
		t.Errorf("a cached row is %q after its update", row)
	}
}

func TestHugeCacheFitsItsLocations(t *testing.T) {
	const capacity = 1 << 40
	if units := capacity / int64(shardsOf(capacity, 4)) / unit; units >= 1<<32 {
		t.Errorf("a shard has %d units", units)
	}
}

func newCache(capacity int64, parent ParentLen) *Cache {
	return New(capacity, sizing.Defaults(machine.LimitCores()).RowCacheShards, parent)
}
