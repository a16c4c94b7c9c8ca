//go:build blackbox

package clients

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"

	"github.com/rondokv/rondo/test/harness"
)

const (
	cachedKeys = 10
	// staleFor is how long a copy may be out of date. It is mostly milliseconds; when a node dies it takes a second until others know.
	staleFor = 3 * time.Second
)

// series is the values of one key: the numbers from 1 on. It knows when each was acknowledged.
type series struct {
	mu    sync.Mutex
	acked []time.Time
}

func (s *series) add() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.acked = append(s.acked, time.Now())
}

// stale reports for how long n has been out of date.
func (s *series) stale(n int) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n >= len(s.acked) {
		return 0
	}
	return time.Since(s.acked[n]) // when n+1 was acknowledged
}

// cachingClient is a client library with its cache on defaults.
type cachingClient struct {
	name string
	get  func(ctx context.Context, key string) (string, error)
	hits func() int64
}

func cachingClients(t *testing.T, ring *harness.Ring) []cachingClient {
	t.Helper()
	goRedis := redis.NewClient(&redis.Options{Addr: ring.Nodes[0].Forward, ClientSideCacheConfig: &redis.ClientSideCacheConfig{}})
	t.Cleanup(func() { _ = goRedis.Close() }) // nothing is under way
	clients := []cachingClient{{
		"go-redis", func(ctx context.Context, key string) (string, error) { return goRedis.Get(ctx, key).Result() },
		func() int64 { return int64(goRedis.CSCStats().Hits) },
	}}
	for name, addr := range map[string]string{"rueidis": ring.Nodes[0].Forward, "rueidis, cluster": ring.Nodes[0].Clients} {
		c, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{addr}, ForceSingleClient: name == "rueidis"})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		var hits atomic.Int64
		clients = append(clients, cachingClient{name, func(ctx context.Context, key string) (string, error) {
			r := c.DoCache(ctx, c.B().Get().Key(key).Cache(), time.Hour)
			if r.IsCacheHit() {
				hits.Add(1)
			}
			return r.ToString()
		}, hits.Load})
	}
	return clients
}

// TestClientSideCaches reads through the caches of client libraries while others write, and a node is killed and comes back.
func TestClientSideCaches(t *testing.T) {
	ring := harness.StartRing(t, 3, harness.Options{})
	ctx := context.Background()
	writer := redis.NewClient(&redis.Options{Addr: ring.Nodes[1].Forward})
	t.Cleanup(func() { _ = writer.Close() }) // nothing is under way
	var values [cachedKeys]series
	write := func(k int) {
		n := len(values[k].acked) + 1
		for writer.Set(ctx, "k"+strconv.Itoa(k), n, 0).Err() != nil {
			continue // while a node dies
		}
		values[k].add()
	}
	for k := range values {
		write(k)
	}
	clients := cachingClients(t, ring)
	done := make(chan struct{})
	var reading sync.WaitGroup
	for _, c := range clients {
		reading.Go(func() {
			read := func(k int) (time.Duration, string) {
				text, err := c.get(ctx, "k"+strconv.Itoa(k))
				if err != nil {
					return 0, err.Error() // while a node dies
				}
				n, _ := strconv.Atoi(text)
				return values[k].stale(n), text
			}
			for i := 0; ; i++ {
				select {
				case <-done:
					for k := range values { // every copy is right in the end
						for began := time.Now(); ; {
							late, text := read(k)
							if late == 0 && text == strconv.Itoa(len(values[k].acked)) {
								break
							}
							if time.Since(began) > staleFor {
								t.Errorf("%s keeps k%d = %s, which is %d", c.name, k, text, len(values[k].acked))
								break
							}
						}
					}
					return
				default:
				}
				if late, text := read(i % cachedKeys); late > staleFor {
					t.Errorf("%s shows k%d = %s, out of date for %s", c.name, i%cachedKeys, text, late)
					return
				}
				if i%100 == 0 {
					<-time.After(time.Millisecond) // leave the processors to others
				}
			}
		})
	}
	round := func(d time.Duration) {
		for began, i := time.Now(), 0; time.Since(began) < d; i++ {
			write(i % (cachedKeys / 2)) // the others keep their value, so their copies are used
			<-time.After(2 * time.Millisecond)
		}
	}
	round(2 * time.Second)
	ring.Nodes[2].Kill()
	round(3 * time.Second)
	ring.Nodes[2].Start()
	ring.AwaitWhole(t, ring.Nodes[2])
	round(2 * time.Second)
	close(done)
	reading.Wait()
	for _, c := range clients {
		if c.hits() < 1000 {
			t.Errorf("%s used its cache %d times", c.name, c.hits())
		}
		t.Logf("%s used its cache %d times", c.name, c.hits())
	}
}
