//go:build blackbox

package chaos

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

func atLevel(level string) func(context.Context, *redis.Conn) error {
	return func(ctx context.Context, c *redis.Conn) error { return c.Do(ctx, "CONSISTENCY", level).Err() }
}

// plainClient returns a client of a forwarding port, which repeats no command.
func plainClient(t *testing.T, n *node, level string) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: n.forward, OnConnect: atLevel(level), MaxRetries: -1, ReadTimeout: stopWithin})
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// localClient returns a cluster client at LOCAL_QUORUM. The test fails if it dials a node outside its datacenter.
func localClient(t *testing.T, dc []*node) *redis.ClusterClient {
	c := redis.NewClusterClient(&redis.ClusterOptions{
		Addrs: []string{dc[0].listen}, OnConnect: atLevel("LOCAL_QUORUM"), ReadTimeout: stopWithin,
		Dialer: func(ctx context.Context, network, addr string) (net.Conn, error) {
			if !slices.ContainsFunc(dc, func(n *node) bool { return n.listen == addr }) {
				t.Errorf("a client of node %d dials %s, which is in another datacenter", dc[0].number, addr)
			}
			return new(net.Dialer).DialContext(ctx, network, addr)
		},
	})
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// dcLoad is an application. Each round sets a new key, increments a counter, and increments two more counters in a transaction.
type dcLoad struct {
	name           string
	client         redis.UniversalClient
	counters       [3]string
	rounds, failed atomic.Int64
	stop           func()

	// Read these only after stop.
	keys    []string // acknowledged
	acked   [3]int   // increments of each counter
	longest time.Duration
	first   error
}

// startLoad starts an application. With spans, its transactions cover two slots.
func startLoad(t *testing.T, name string, c redis.UniversalClient, spans bool) *dcLoad {
	l := &dcLoad{name: name, client: c, counters: [3]string{name + ":count", "{" + name + "}:a", "{" + name + "}:b"}}
	if spans {
		l.counters[2] = name + ":b"
	}
	running, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		for running.Err() == nil {
			l.round(t.Context())
			pass(30 * time.Millisecond)
		}
	})
	l.stop = func() { cancel(); wg.Wait() }
	t.Cleanup(l.stop)
	return l
}

func (l *dcLoad) round(ctx context.Context) {
	began, key := time.Now(), fmt.Sprintf("%s:%d", l.name, l.rounds.Load())
	set := l.client.Set(ctx, key, key, 0).Err()
	if set == nil {
		l.keys = append(l.keys, key)
	}
	incr := l.client.Incr(ctx, l.counters[0]).Err()
	if incr == nil {
		l.acked[0]++
	}
	_, exec := l.client.TxPipelined(ctx, func(p redis.Pipeliner) error {
		p.Incr(ctx, l.counters[1])
		p.Incr(ctx, l.counters[2])
		return nil
	})
	if exec == nil {
		l.acked[1]++
		l.acked[2]++
	}
	if err := errors.Join(set, incr, exec); err != nil {
		l.failed.Add(1)
		if l.first == nil {
			l.first = err
		}
	}
	l.longest = max(l.longest, time.Since(began))
	l.rounds.Add(1)
}

// missing returns an error unless a reader sees every acknowledged write, and no increment twice.
func (l *dcLoad) missing(ctx context.Context, reader *redis.Client) error {
	if len(l.keys) == 0 || slices.Contains(l.acked[:], 0) {
		return fmt.Errorf("%s had no success: %w", l.name, l.first)
	}
	for keys := range slices.Chunk(l.keys, 100) {
		values, err := reader.MGet(ctx, keys...).Result()
		if err != nil {
			return err
		}
		for i, v := range values {
			if v != keys[i] {
				return fmt.Errorf("%s is %v", keys[i], v)
			}
		}
	}
	for i, key := range l.counters {
		n, err := reader.Get(ctx, key).Int()
		if err != nil {
			return fmt.Errorf("GET %s: %w", key, err)
		}
		if n < l.acked[i] || n > int(l.rounds.Load()) {
			return fmt.Errorf("%s is %d after %d increments, of which %d were acknowledged", key, n, l.rounds.Load(), l.acked[i])
		}
	}
	return nil
}

func (l *dcLoad) String() string {
	text := fmt.Sprintf("%s: %d rounds, %d with an error, longest %v", l.name, l.rounds.Load(), l.failed.Load(), l.longest.Round(time.Millisecond))
	if l.first != nil {
		text += ", first error " + strconv.Quote(l.first.Error())
	}
	return text
}
