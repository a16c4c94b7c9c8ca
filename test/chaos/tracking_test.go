//go:build blackbox

package chaos

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/ledger"
	"github.com/rondokv/rondo/test/stress"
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
func (k *cachedKey) write(w *stress.Worker) {
	n := k.begin()
	set := []string{"SET", k.name, strconv.Itoa(n)}
	ways := [][][]string{
		{set}, {append(set, "EX", "3600")}, stress.Multi([]string{"DEL", k.name}, set),
		{{"EVAL", "return redis.call('set', KEYS[1], ARGV[1])", "1", k.name, set[2]}},
	}
	if w.Run("write", stress.Pick(w.Rand, ways...)...).OK() {
		k.ack(n)
	}
	w.Home = w.Rand.IntN(1 << 20)
}

// cacher is a client library that keeps copies, with one node.
type cacher struct {
	name string
	node *harness.Node
	get  func(ctx context.Context, key string) (text string, hit bool, err error)

	reads, hits int
	longest     time.Duration // for which a copy was out of date while the node could be reached
}

func newCachers(t *testing.T, n *harness.Node) []*cacher {
	plain := redis.NewClient(&redis.Options{Addr: n.Forward, ClientSideCacheConfig: &redis.ClientSideCacheConfig{}})
	t.Cleanup(func() { _ = plain.Close() }) // nothing is under way
	c, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{n.Forward}, ForceSingleClient: true})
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

// read looks at a key, and returns for how long its value had been out of date when the read began.
func (c *cacher) read(ctx context.Context, w *stress.Worker, k *cachedKey) (late time.Duration, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	began := time.Now()
	end := w.Observe(c.name, func() error {
		text, hit, err := c.get(ctx, k.name)
		if err != nil {
			return err
		}
		c.reads++
		if hit {
			c.hits++
		}
		n, _ := strconv.Atoi(text)
		late = k.outdated(n, began)
		return nil
	})
	return late, end == ledger.OK
}

// follow returns a step that reads the keys in turn. Unless the scene is brief, no copy may be out of date for longer than staleFor.
func (c *cacher) follow(s *scene, keys []*cachedKey) func(*stress.Worker) {
	excuses, reachable := c.node.Excuses(), time.Now()
	return func(w *stress.Worker) {
		k := stress.Pick(w.Rand, keys...)
		late, ok := c.read(s.t.Context(), w, k)
		if now := c.node.Excuses(); now != excuses || now%2 == 1 {
			excuses, reachable = now, time.Now() // nobody could notify the client
		}
		if ok && time.Since(reachable) > staleFor {
			c.longest = max(c.longest, late)
			w.Report("tracking", harness.Unless(s.brief || late <= staleFor, "%s at %s shows %s out of date for %v", c.name, c.node, k.name, late))
		}
	}
}

// startTracking reads through the caches of client libraries at some nodes, while other clients write. At an audit, every copy must become right.
func startTracking(s *scene, nodes []*harness.Node, pace time.Duration) {
	keys := make([]*cachedKey, cachedKeys)
	for i := range keys {
		keys[i] = &cachedKey{name: fmt.Sprint("tracked:", i)}
		every := time.Duration(1+i*i*3) * 10 * time.Millisecond // some keys change often, and the copies of some keys last
		if s.brief {
			every = time.Duration(1+i/2) * tick
		}
		s.load.Go(stress.Spec{Group: "tracking", Home: i, Pace: every, Patience: 2 * time.Second}, keys[i].write)
	}
	for _, n := range nodes {
		for _, c := range newCachers(s.t, n) {
			s.load.Go(stress.Spec{Group: "tracking", Pace: pace}, c.follow(s, keys))
			s.load.OnAudit(func() {
				for _, k := range keys {
					s.load.Report("tracking", s.load.Insist("", func(w *stress.Worker) error {
						late, ok := c.read(s.t.Context(), w, k)
						return harness.Unless(ok && late == 0, "%s at %s keeps an old %s", c.name, n, k.name)
					}))
				}
			})
			s.coverage = append(s.coverage, func() {
				s.t.Logf("%s at %s: %d reads, %d of them from its cache, out of date for %v at most", c.name, n, c.reads, c.hits, c.longest.Round(time.Millisecond))
				if c.hits == 0 {
					s.t.Errorf("%s at %s never used its cache", c.name, n)
				}
			})
		}
	}
}

// TestTracking has caches at every node, while nodes are killed, paused and cut off.
func TestTracking(t *testing.T) {
	s, length, all := newScene(t, 3), harness.Duration(t, "TRACKING", 0, 0), faultsNamed("kill,pause,cut")
	startTracking(s, s.Nodes, 2*time.Millisecond)
	defer s.conclude(all)
	for i := 0; (i < len(all) || s.load.Elapsed() < length) && !t.Failed(); i++ {
		s.inject(all[i%len(all)], s.victim())
	}
	s.auditWithin(2 * staleFor)
}
