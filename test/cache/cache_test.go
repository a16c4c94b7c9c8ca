//go:build blackbox

package cache

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

// trace is what a client asks for.
type trace struct{ keys, asks int }

// each calls fn with the keys in the order in which they are asked for, the same in every call.
func (t trace) each(fn func(batch []int)) {
	r := rand.New(rand.NewPCG(7, 7))
	z := rand.NewZipf(r, 1.01, 10, uint64(t.keys-1))
	batch := make([]int, 0, 64)
	for range t.asks {
		if batch = append(batch, int(z.Uint64())); len(batch) == cap(batch) {
			fn(batch)
			batch = batch[:0]
		}
	}
}

func name(k int) string { return fmt.Sprintf("page:%08d", k*7919) }

// length returns how long the value of a key is: 100 to 500 bytes.
func length(k int) int { return 100 + k*k%401 }

func value(k int) string { return strings.Repeat("v", length(k)) }

// cached is a server that is used as a cache.
type cached struct {
	*redis.Client
	t *testing.T
}

func (c cached) ok(err error) {
	c.t.Helper()
	if err != nil && err != redis.Nil {
		c.t.Fatal(err)
	}
}

// figure returns a number of INFO.
func (c cached) figure(field string) float64 {
	c.t.Helper()
	info, err := c.Info(c.t.Context(), "memory", "stats").Result()
	c.ok(err)
	_, rest, found := strings.Cut(info, "\r\n"+field+":")
	text, _, _ := strings.Cut(rest, "\r\n")
	n, err := strconv.ParseFloat(text, 64)
	if !found || err != nil {
		c.t.Fatalf("INFO has no number %s: %v", field, err)
	}
	return n
}

// fill stores all keys.
func (c cached) fill(keys int) {
	c.t.Helper()
	for first := 0; first < keys; first += 100 {
		p := c.Pipeline()
		for k := first; k < min(first+100, keys); k++ {
			p.Set(c.t.Context(), name(k), value(k), 0)
		}
		_, err := p.Exec(c.t.Context())
		c.ok(err)
	}
}

// use has the trace asked for, and stores what is missing. It returns the share of hits in the second half.
func (c cached) use(t trace, look func()) float64 {
	c.t.Helper()
	hits, asked, batches := 0, 0, 0
	t.each(func(batch []int) {
		p := c.Pipeline()
		gets := make([]*redis.StringCmd, len(batch))
		for i, k := range batch {
			gets[i] = p.Get(c.t.Context(), name(k))
		}
		_, err := p.Exec(c.t.Context())
		c.ok(err)
		p = c.Pipeline()
		found := 0
		for i, k := range batch {
			if gets[i].Err() == nil {
				found++
				continue
			}
			p.Set(c.t.Context(), name(k), value(k), 0)
		}
		if found < len(batch) {
			_, err = p.Exec(c.t.Context())
			c.ok(err)
		}
		if batches++; batches*len(batch) > t.asks/2 {
			hits, asked = hits+found, asked+len(batch)
		}
		if batches%200 == 0 {
			look()
		}
	})
	return float64(hits) / float64(asked)
}

// setBound bounds a server.
func (c cached) setBound(bytes float64, policy string) {
	c.t.Helper()
	c.ok(c.ConfigSet(c.t.Context(), "maxmemory-policy", policy).Err())
	c.ok(c.ConfigSet(c.t.Context(), "maxmemory", strconv.Itoa(int(bytes))).Err())
}

func connect(t *testing.T, addr string) cached {
	t.Helper()
	c := redis.NewClient(&redis.Options{Addr: addr})
	t.Cleanup(func() { _ = c.Close() })
	return cached{c, t}
}

// payload returns the bytes of all keys and values that a server holds, and their number.
func (c cached) payload(keys int) (bytes, count float64) {
	c.t.Helper()
	byName := make(map[string]int, keys)
	for k := range keys {
		byName[name(k)] = k
	}
	it := c.Scan(c.t.Context(), 0, "", 1000).Iterator()
	for it.Next(c.t.Context()) {
		bytes += float64(len(it.Val()) + length(byName[it.Val()]))
		count++
	}
	c.ok(it.Err())
	return bytes, count
}

// beside returns what a key takes beside its name and value. All keys have the same size while it looks, so that the node's estimate, which is the
// mean of a sample, is exact. It leaves the node empty.
func (c cached) beside() float64 {
	c.t.Helper()
	const keys = 1000
	for k := range keys {
		c.ok(c.Set(c.t.Context(), name(k), value(0), 0).Err())
	}
	all := 0.0
	for last := -1.0; all == 0 || all != last; {
		last = all
		c.ok(c.Do(c.t.Context(), "DEBUG", "SLEEP", "0.6").Err())
		all = c.figure("maxmemory_data")
	}
	c.ok(c.FlushAll(c.t.Context()).Err())
	return all/keys - float64(len(name(0))+length(0))
}

func TestHitRate(t *testing.T) {
	tr := trace{keys: harness.Number(t, "CACHE_KEYS", 100_000, 20_000), asks: harness.Number(t, "CACHE_ASKS", 1_000_000, 300_000)}
	node := harness.StartRondo(t, harness.Options{})
	rondo, twin := connect(t, node.Forward), connect(t, harness.StartRedis(t, "--save", "").Addr)

	// What all keys take, in either's own measure.
	rondo.setBound(1<<40, "allkeys-lru")
	each := rondo.beside()
	empty := twin.figure("used_memory")
	rondo.fill(tr.keys)
	twin.fill(tr.keys)
	payload, count := rondo.payload(tr.keys)
	all := payload + each*count
	t.Logf("%d keys: %.0f bytes of names and values, %.1f more a key", int(count), payload, each)
	full := twin.figure("used_memory") - empty

	policies := []string{"allkeys-lru", "allkeys-lfu", "allkeys-random"}
	if testing.Short() {
		policies = policies[:1]
	}
	for _, policy := range policies {
		t.Run(policy, func(t *testing.T) {
			rondo, twin := cached{rondo.Client, t}, cached{twin.Client, t}
			rondo.ok(rondo.FlushAll(t.Context()).Err())
			twin.ok(twin.FlushAll(t.Context()).Err())
			rondo.setBound(all/3, policy)
			twin.setBound(empty+full/3, policy)
			worst := 0.0
			got := rondo.use(tr, func() { worst = max(worst, rondo.figure("maxmemory_data")/(all/3)) })
			want := twin.use(tr, func() {})
			payload, count := rondo.payload(tr.keys)
			size := (payload + each*count) / (all / 3)
			t.Logf("hits: %.1f %%, redis-server %.1f %%; %.0f keys, redis-server %d; data %.1f %% of the bound, at most %.1f %% by INFO; %.0f evicted",
				100*got, 100*want, count, twin.DBSize(t.Context()).Val(), 100*size, 100*worst, rondo.figure("evicted_keys"))
			if got < want-0.03 {
				t.Errorf("%.1f %% hits, redis-server has %.1f %%", 100*got, 100*want)
			}
			if size < 0.95 || size > 1.05 {
				t.Errorf("the data is %.1f %% of the bound", 100*size)
			}
			testenv.FullOnly(t, "peak size", func() { // on a machine that does much else keys may come faster than they go
				if worst > 1.05 {
					t.Errorf("the data was %.1f %% of the bound", 100*worst)
				}
			})
		})
	}
}
