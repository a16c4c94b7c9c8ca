//go:build blackbox

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"

	"github.com/rondokv/rondo/internal/test/harness"
)

const (
	cachedKeys = 12
	// staleFor is how long a copy may be out of date whose client can reach its node: until that has noticed that others are gone.
	staleFor = 5 * time.Second
)

// cachedKey is written by one client, each time with the next number. A write without an answer may take effect at any later time, when a node
// that was stopped goes on: its number is never out of date.
type cachedKey struct {
	name   string
	mu     sync.Mutex
	writes []time.Time // by number, from 0 on: when it was acknowledged; zero: it was not
}

// begin returns the number to write.
func (k *cachedKey) begin() int {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.writes = append(k.writes, time.Time{})
	return len(k.writes) - 1
}

func (k *cachedKey) ack(n int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.writes[n] = time.Now()
}

// outdated returns for how long a number had been out of date at a time.
func (k *cachedKey) outdated(n int, at time.Time) time.Duration {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.writes[n].IsZero() {
		return 0
	}
	for _, next := range k.writes[n+1:] {
		if !next.IsZero() {
			return max(0, at.Sub(next))
		}
	}
	return 0
}

// write sends the next number to any node, in one of the ways that change a key.
func (k *cachedKey) write(ctx context.Context, to []*redis.Client, r *rand.Rand) {
	n, c := k.begin(), to[r.IntN(len(to))]
	var err error
	switch r.IntN(4) {
	case 0:
		err = c.Set(ctx, k.name, n, 0).Err()
	case 1:
		err = c.Set(ctx, k.name, n, time.Hour).Err()
	case 2:
		_, err = c.TxPipelined(ctx, func(p redis.Pipeliner) error {
			p.Del(ctx, k.name)
			return p.Set(ctx, k.name, n, 0).Err()
		})
	default:
		err = c.Eval(ctx, "return redis.call('set', KEYS[1], ARGV[1])", []string{k.name}, n).Err()
	}
	if err == nil {
		k.ack(n)
	}
}

// cacher is a client library that keeps copies, with one node.
type cacher struct {
	name string
	node *node
	get  func(ctx context.Context, key string) (text string, hit bool, err error)

	reads, hits atomic.Int64
	longest     atomic.Int64 // ns that a copy was out of date while the node could be reached
}

func newCachers(t *testing.T, n *node) []*cacher {
	plain := redis.NewClient(&redis.Options{Addr: n.forward, ClientSideCacheConfig: &redis.ClientSideCacheConfig{}})
	t.Cleanup(func() { _ = plain.Close() }) // nothing is under way
	c, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{n.forward}, ForceSingleClient: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return []*cacher{
		{name: "go-redis", node: n, get: func(ctx context.Context, key string) (string, bool, error) {
			before := plain.CSCStats().Hits
			text, err := plain.Get(ctx, key).Result()
			return text, plain.CSCStats().Hits > before, err
		}},
		{name: "rueidis", node: n, get: func(ctx context.Context, key string) (string, bool, error) {
			r := c.DoCache(ctx, c.B().Get().Key(key).Cache(), time.Hour)
			text, err := r.ToString()
			return text, r.IsCacheHit(), err
		}},
	}
}

// read looks at a key, and reports how long what it shows had been out of date when the read began.
func (c *cacher) read(ctx context.Context, k *cachedKey) (late time.Duration, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, AnswerWithin)
	defer cancel()
	began := time.Now()
	text, hit, err := c.get(ctx, k.name)
	if err != nil {
		return 0, false // while a node is away
	}
	c.reads.Add(1)
	if hit {
		c.hits.Add(1)
	}
	n, _ := strconv.Atoi(text)
	return k.outdated(n, began), true
}

// follow reads until ctx ends. able is since when the node can be reached.
func (c *cacher) follow(ctx context.Context, t *testing.T, keys []*cachedKey) {
	tick := time.NewTicker(2 * time.Millisecond)
	defer tick.Stop()
	count, able := c.node.unable.Load(), time.Now()
	for i := 0; ctx.Err() == nil; i++ {
		k := keys[i%len(keys)]
		late, ok := c.read(ctx, k)
		if now := c.node.unable.Load(); now != count || now%2 == 1 {
			count, able = now, time.Now() // nobody could tell it
		}
		if ok && time.Since(able) > staleFor {
			c.longest.Store(max(c.longest.Load(), int64(late)))
			if late > staleFor {
				t.Errorf("%s at node %d shows %s out of date for %v", c.name, c.node.number, k.name, late)
				return
			}
		}
		<-tick.C
	}
}

// severed cuts one node off from the others; its clients still reach it.
func severed(s *scene) string {
	n, d := s.victim(), s.between(4*time.Second, 12*time.Second)
	s.cutBothWays([]*node{n}, s.net.cut)
	pass(d)
	s.cutBothWays([]*node{n}, s.net.mend)
	return fmt.Sprintf("node %d cut off for %v", n.number, d.Round(time.Millisecond))
}

// silent drops what go-redis logs of nodes that are away.
type silent struct{}

func (silent) Printf(context.Context, string, ...any) {}

// TestTracking reads through the caches of client libraries at every node while others write, and nodes are killed, stopped and cut off.
func TestTracking(t *testing.T) {
	long, err := time.ParseDuration(os.Getenv("TRACKING"))
	if err != nil && os.Getenv("TRACKING") != "" {
		t.Fatal(err)
	}
	seed := uint64(harness.Number(t, "SEED", int(time.Now().UnixNano()%1e6), 1))
	t.Logf("SEED=%d", seed)
	s := &scene{cluster: startCluster(t, 3), rng: rand.New(rand.NewPCG(seed, 1))}
	redis.SetLogger(silent{})
	var writers []*redis.Client
	var cachers []*cacher
	for _, n := range s.nodes {
		w := redis.NewClient(&redis.Options{Addr: n.forward, MaxRetries: -1, DialTimeout: time.Second, ReadTimeout: 2 * time.Second})
		t.Cleanup(func() { _ = w.Close() }) // nothing is under way
		writers, cachers = append(writers, w), append(cachers, newCachers(t, n)...)
	}
	ctx, end := context.WithCancel(context.Background())
	defer end()
	keys := make([]*cachedKey, cachedKeys)
	var writing, reading sync.WaitGroup
	for i := range keys {
		keys[i] = &cachedKey{name: fmt.Sprintf("tracked:%d", i)}
		r := rand.New(rand.NewPCG(seed, uint64(i+2)))
		writing.Go(func() {
			for ctx.Err() == nil {
				keys[i].write(ctx, writers, r)
				pass(time.Duration(1+i*i*3) * 10 * time.Millisecond) // some change often, and the copies of some last
			}
		})
	}
	watching, stop := context.WithCancel(context.Background())
	defer stop()
	for _, c := range cachers {
		reading.Go(func() { c.follow(watching, t, keys) })
	}
	happens := []func(*scene) string{killed, paused}
	if s.net.apart {
		happens = append(happens, severed)
	}
	for began, i := time.Now(), 0; i < len(happens) || time.Since(began) < long; i++ {
		if t.Failed() {
			break
		}
		t.Log(happens[i%len(happens)](s))
		if pass(s.between(time.Second, 5*time.Second)); long > 0 {
			s.whole() // nodes that fail often are not used for minutes: with two of them there is no quorum
		}
	}
	s.whole()
	end()
	writing.Wait()
	// In the end every copy is right.
	for _, c := range cachers {
		for _, k := range keys {
			for began := time.Now(); ; pass(10 * time.Millisecond) {
				if late, ok := c.read(watching, k); ok && late == 0 {
					break
				}
				if time.Since(began) > 2*staleFor {
					t.Errorf("%s at node %d keeps an old %s", c.name, c.node.number, k.name)
					break
				}
			}
		}
	}
	stop()
	reading.Wait()
	for _, c := range cachers {
		if c.hits.Load() == 0 {
			t.Errorf("%s at node %d never used its cache", c.name, c.node.number)
		}
		t.Logf("%s at node %d: %d reads, %d of them from its cache, out of date for %v at most", c.name, c.node.number, c.reads.Load(), c.hits.Load(),
			time.Duration(c.longest.Load()).Round(time.Millisecond))
	}
}
