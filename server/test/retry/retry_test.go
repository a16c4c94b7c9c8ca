// Package retry_test checks with the real go-redis and its default retries that no error makes it repeat a write. The package stands
// alone because that library is slow to compile.
package retry_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/test/memstore"
	"github.com/rondokv/rondo/test/servertest"
)

// forEachClient runs check with each kind of client that can use a server.
func forEachClient(t *testing.T, s *servertest.Server, check func(*testing.T, redis.UniversalClient)) {
	allSlots := func(context.Context) ([]redis.ClusterSlot, error) {
		return []redis.ClusterSlot{{End: 16383, Nodes: []redis.ClusterNode{{Addr: s.ClusterAddr}}}}, nil
	}
	const patience = servertest.HangLimit // a timeout would cause a retry too
	for name, c := range map[string]redis.UniversalClient{
		"forwarding port": redis.NewClient(&redis.Options{Addr: s.ForwardAddr, ReadTimeout: patience}),
		"cluster port":    redis.NewClient(&redis.Options{Addr: s.ClusterAddr, ReadTimeout: patience}),
		"cluster client":  redis.NewClusterClient(&redis.ClusterOptions{ClusterSlots: allSlots, ReadTimeout: patience}),
	} {
		t.Run(name, func(t *testing.T) {
			defer c.Close()
			check(t, c)
		})
	}
}

func wantError(t *testing.T, err error, prefix string) {
	t.Helper()
	if err == nil || !strings.HasPrefix(err.Error(), prefix) {
		t.Errorf("the error is %v, want %s", err, prefix)
	}
}

// wantOneIncrement pipelines a command that is refused, and then an INCR of a new key.
func wantOneIncrement(t *testing.T, c redis.UniversalClient, key, refusal string, refused ...any) {
	t.Helper()
	pipe := c.Pipeline()
	first, incr := pipe.Do(t.Context(), refused...), pipe.Incr(t.Context(), key)
	_, _ = pipe.Exec(t.Context()) // each command has its own error
	wantError(t, first.Err(), refusal)
	if n, err := incr.Result(); n != 1 || err != nil {
		t.Errorf("INCR has returned %d, %v; want 1", n, err)
	}
}

func TestRefusedKeyRepeatsNoPipeline(t *testing.T) {
	w := servertest.StartCluster(t, servertest.ClusterOptions{RealTime: true, Nodes: 3, Replicas: 3})
	tag := w.TagAt(0)
	w.Kill(2, 2)
	forEachClient(t, w.Servers[0], func(t *testing.T, c redis.UniversalClient) {
		wantOneIncrement(t, c, tag+t.Name(), "UNAVAILABLE need 3 of 3", "AT", "ALL", "GET", tag)
	})
}

// startUncounted starts a standalone node whose disk is too busy to count its latest writes.
func startUncounted(t *testing.T) *servertest.Server {
	gate, store := make(chan struct{}), memstore.WithLock(memstore.New())
	w := servertest.StartCluster(t, servertest.ClusterOptions{RealTime: true, Nodes: 1, Replicas: 1, Stores: []*memstore.Locked{store}, ChangeNode: func(o *cluster.Options) {
		o.Deferrer = &memstore.Deferrer{Store: store, Gate: gate}
	}})
	t.Cleanup(func() { close(gate) })
	c := w.Dial(0)
	for i := range 1000 { // more than a script settles itself
		c.Want("OK", "SET", fmt.Sprint(i), "v")
	}
	return w.Servers[0]
}

const stillCounting = "OVERLOADED Rondo is counting"

func TestFailedCountRepeatsNoPipeline(t *testing.T) {
	c := redis.NewClient(&redis.Options{Addr: startUncounted(t).ForwardAddr, ReadTimeout: servertest.HangLimit})
	defer c.Close()
	wantOneIncrement(t, c, "n", stillCounting, "DBSIZE")
}

// The code of the error invites the application to retry, so the script must have written nothing.
func TestFailedCountDiscardsTheWritesOfAScript(t *testing.T) {
	s := startUncounted(t)
	forEachClient(t, s, func(t *testing.T, c redis.UniversalClient) {
		ctx, keys := t.Context(), []string{t.Name()}
		const body = "redis.call('incr', KEYS[1]) return redis.call('dbsize')"
		wantError(t, c.Eval(ctx, body, keys).Err(), stillCounting)
		wantError(t, c.Eval(ctx, "redis.call('incr', KEYS[1]) return redis.pcall('dbsize')", keys).Err(), stillCounting)

		s.DialForward().Want(`"counts"`, "FUNCTION", "LOAD", "REPLACE", "#!lua name=counts\nredis.register_function('count', function(KEYS) "+body+" end)")
		wantError(t, c.FCall(ctx, "count", keys).Err(), stillCounting)

		_, err := c.TxPipelined(ctx, func(tx redis.Pipeliner) error { return tx.Eval(ctx, body, keys).Err() })
		wantError(t, err, stillCounting)
		s.DialForward().Want("nil", "GET", keys[0])
	})
}
