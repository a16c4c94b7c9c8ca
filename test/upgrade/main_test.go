//go:build blackbox

package upgrade

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/test/harness"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

func skipIfShort(t *testing.T) {
	if testing.Short() {
		t.Skip("long: run it without -short")
	}
}

// connect returns a client of a node's forwarding port. The client never repeats a command.
func connect(t *testing.T, n *harness.Node, db int) *redis.Client {
	o := &redis.Options{Addr: n.Forward, DB: db, Protocol: 2, MaxRetries: -1, ReadTimeout: time.Minute, PoolSize: 64}
	if testing.Short() {
		o.DialerRetries = 1 // each further attempt to reach a stopped node takes 100 ms
	}
	c := redis.NewClient(o)
	t.Cleanup(func() { _ = c.Close() }) // no command is in flight
	return c
}

// connectAt returns a client whose connections have a consistency level.
func connectAt(t *testing.T, n *harness.Node, level string) *redis.Client {
	o := &redis.Options{Addr: n.Forward, Protocol: 2, MaxRetries: -1, ReadTimeout: time.Minute, PoolSize: 64}
	o.OnConnect = func(ctx context.Context, conn *redis.Conn) error { return conn.Do(ctx, "CONSISTENCY", level).Err() }
	c := redis.NewClient(o)
	t.Cleanup(func() { _ = c.Close() }) // no command is in flight
	return c
}

// The ends of the lines that a node logs when all members run 0.8, and when all members run this build.
const (
	allOnLastRelease = "feature_level=8"
	allUpgraded      = "feature_level=9"
)

// patient are the flags of a cluster. With the default timeout, a busy machine could cause TIMEOUT.
func patient() []string { return []string{"--operation-timeout", "10s"} }

// startLastRelease starts a cluster of release 0.8 that is ready for a rolling upgrade.
func startLastRelease(t *testing.T, size int, flags ...string) *harness.Ring {
	ring := harness.StartRing(t, size, harness.Options{Binary: harness.LastRelease(t), Flags: append(patient(), flags...)})
	for _, n := range ring.Nodes {
		n.AwaitLog(allOnLastRelease)
	}
	return ring
}

func stopAll(ring *harness.Ring) {
	for _, n := range ring.Running() {
		n.Stop()
	}
}

// killAll signals all nodes before it waits for any, so that no node outlives another for long.
func killAll(nodes []*harness.Node) {
	for _, n := range nodes {
		n.Signal(os.Kill)
	}
	for _, n := range nodes {
		<-n.Exited()
	}
}

func awaitWhole(t *testing.T, ring *harness.Ring) {
	t.Helper()
	for _, n := range ring.Nodes {
		ring.AwaitWhole(t, n)
	}
}

// awaitHints waits until a node has delivered all its hints.
func awaitHints(t *testing.T, n *harness.Node) {
	t.Helper()
	harness.Eventually(t, harness.Patience, "the hints of "+n.Clients, func() error {
		hints, err := n.Metric("rondo_hint_bytes", "")
		if hints > 0 {
			return fmt.Errorf("%v bytes are left", hints)
		}
		return err
	})
}
