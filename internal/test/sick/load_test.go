//go:build blackbox && linux

package sick

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/internal/test/harness"
)

const (
	clients, keysEach = 16, 40
	incrementBoth     = "redis.call('INCR', KEYS[1]); return redis.call('INCR', KEYS[2])"
)

// client writes only its own keys, and only raises their numbers.
type client struct {
	*redis.Client
	number, round int
	least, most   map[string]int // the values that the acknowledged writes and all writes give
}

type load []*client

func dial(t *testing.T, n *harness.Node) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: n.Forward, MaxRetries: -1, ReadTimeout: time.Minute})
	t.Cleanup(func() { must(t, c.Close()) })
	return c
}

func newLoad(t *testing.T, nodes []*harness.Node) (l load) {
	for i := range clients {
		l = append(l, &client{Client: dial(t, nodes[i%len(nodes)]), number: i, least: map[string]int{}, most: map[string]int{}})
	}
	return l
}

// step runs each command once, and returns their results.
func (c *client) step(ctx context.Context) []error {
	c.round++
	key := func(kind string) string { return fmt.Sprintf("%s:%d:%d", kind, c.number, c.round%keysEach) }
	raised := func(err error, keys ...string) error {
		for _, k := range keys {
			c.most[k]++
			if err == nil {
				c.least[k]++
			}
		}
		return err
	}
	value, counter, left, right := key("value"), key("counter"), key("left"), key("right")
	return []error{
		raised(c.Set(ctx, value, c.most[value]+1, 0).Err(), value),
		raised(c.Incr(ctx, counter).Err(), counter),
		raised(c.Eval(ctx, incrementBoth, []string{left, right}).Err(), left, right),
		c.Get(ctx, value).Err(),
		c.MGet(ctx, value, counter, left, right).Err(),
	}
}

// run lets each client take at least one step, with a pause after each. It returns the commands a second, and how often each error came.
func (l load) run(ctx context.Context, d, pause time.Duration) (rate float64, failures map[string]int) {
	var mu sync.Mutex
	var running sync.WaitGroup
	began, done, failures := time.Now(), 0, map[string]int{}
	for _, c := range l {
		running.Go(func() {
			for more := true; more; more = time.Since(began) < d {
				results := c.step(ctx)
				mu.Lock()
				for _, err := range results {
					done++
					if err != nil {
						failures[err.Error()]++
					}
				}
				mu.Unlock()
				time.Sleep(pause)
			}
		})
	}
	running.Wait()
	return float64(done) / time.Since(began).Seconds(), failures
}

// wrong returns a key whose value in a node's own rows does not fit the writes; empty if there is none. Reads at ONE repair nothing.
func (l load) wrong(ctx context.Context, node *redis.Client) string {
	for _, c := range l {
		for key, least := range c.least {
			if got, err := node.Do(ctx, "AT", "ONE", "GET", key).Int(); err != nil || got < least || got > c.most[key] {
				return fmt.Sprintf("%s is %d (%v), want %d to %d", key, got, err, least, c.most[key])
			}
		}
	}
	return ""
}
