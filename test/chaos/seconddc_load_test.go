//go:build blackbox

package chaos

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/ledger"
	"github.com/rondokv/rondo/test/stress"
)

func atLevel(level string) func(context.Context, *redis.Conn) error {
	return func(ctx context.Context, c *redis.Conn) error { return c.Do(ctx, "CONSISTENCY", level).Err() }
}

// plainClient returns a client of a forwarding port, which repeats no command.
func plainClient(t *testing.T, n *harness.Node, level string) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: n.Forward, OnConnect: atLevel(level), MaxRetries: -1, ReadTimeout: longWithin})
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// localClient returns a cluster client at LOCAL_QUORUM. The test fails if it dials a node outside its datacenter.
func localClient(t *testing.T, dc []*harness.Node) *redis.ClusterClient {
	c := redis.NewClusterClient(&redis.ClusterOptions{
		Addrs: []string{dc[0].Clients}, OnConnect: atLevel("LOCAL_QUORUM"), ReadTimeout: longWithin,
		Dialer: func(ctx context.Context, network, addr string) (net.Conn, error) {
			if !slices.ContainsFunc(dc, func(n *harness.Node) bool { return n.Clients == addr }) {
				t.Errorf("a client of node %d dials %s, which is in another datacenter", dc[0].Number, addr)
			}
			return new(net.Dialer).DialContext(ctx, network, addr)
		},
	})
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// dcLoad is an application. Each round sets a new key, increments a counter, and increments two more counters in a transaction.
type dcLoad struct {
	*stress.Load
	name     string
	keys     ledger.Items
	rounds   int
	counters [3]ledger.Counter
}

func (l *dcLoad) key(i int) string { return fmt.Sprint(l.name, ":", i) }

// startLoad starts an application. With spans, its transactions cover two slots.
func (x *expansion) startLoad(name string, c redis.UniversalClient, spans bool) *dcLoad {
	l, ctx := &dcLoad{Load: stress.New(x.t, x.Ring), name: name}, x.t.Context()
	l.Patience, l.keys.Key = readyWithin, name
	single, a, b := &l.counters[0], &l.counters[1], &l.counters[2]
	single.Key, a.Key, b.Key = name+":count", "{"+name+"}:a", "{"+name+"}:b"
	if spans {
		b.Key = name + ":b"
	}
	l.Go(stress.Spec{Pace: 30 * time.Millisecond}, func(w *stress.Worker) {
		l.rounds++
		i := l.keys.Send()
		l.keys.End(i, w.Observe("SET", func() error { return c.Set(ctx, l.key(i), i, 0).Err() }))
		_, _, _ = single.Send(), a.Send(), b.Send()
		single.End(w.Observe("INCR", func() error { return c.Incr(ctx, single.Key).Err() }))
		end := w.Observe("EXEC", func() error {
			_, err := c.TxPipelined(ctx, func(p redis.Pipeliner) error { return errors.Join(p.Incr(ctx, a.Key).Err(), p.Incr(ctx, b.Key).Err()) })
			return err
		})
		a.End(end)
		b.End(end)
	})
	return l
}

// missing returns an error unless a reader sees every acknowledged write, and no increment twice. REQUIRES: the application has stopped.
func (l *dcLoad) missing(ctx context.Context, reader *redis.Client) error {
	var keys []string
	for i := range l.rounds {
		keys = append(keys, l.key(i))
	}
	var seen []int
	for some := range slices.Chunk(keys, 100) {
		values, err := reader.MGet(ctx, some...).Result()
		if err != nil {
			return err
		}
		for i, v := range values {
			if n, err := strconv.Atoi(fmt.Sprint(v)); err == nil && l.key(n) == some[i] {
				seen = append(seen, n)
			}
		}
	}
	errs := []error{l.keys.Judge(seen, ledger.Slack{}), harness.Unless(len(l.keys.Missing(nil)) > 0, "no SET of %s succeeded", l.name)}
	for i := range l.counters {
		c := &l.counters[i]
		n, err := reader.Get(ctx, c.Key).Int()
		errs = append(errs, err, c.Judge(c.Floor(), n), harness.Unless(c.Floor() > 0, "no increment of %s succeeded", c.Key))
	}
	return errors.Join(errs...)
}
