package rondotest

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rondokv/rondo/internal/stdx"
	"github.com/rondokv/rondo/node/inprocess"
)

// startWithin ends a start that hangs.
const startWithin = 2 * time.Minute

// ownSettings are chosen by Start.
var ownSettings = []string{"dir", "listen", "forward", "admin", "peer", "gossip", "advertise", "peer-advertise", "founders", "join", "name"}

// Cluster is a cluster whose nodes are numbered from 0. A node keeps its addresses and its data when it restarts.
//
// Any goroutine may ask for addresses. Call Stop, Kill and Restart one at a time, from the goroutine of the test that you pass to them.
type Cluster struct{ members []*member }

type member struct {
	addresses
	options inprocess.Options
	node    *inprocess.Node // nil while the node is stopped
}

// Start starts a cluster, and returns when all nodes reach each other. The cluster is stopped and deleted when the test ends.
//
// settings apply to all nodes, and may be nil. They are as in [github.com/rondokv/rondo/embedded.Config], but must not have names or
// addresses of nodes. The defaults suit tests: few partitions, and a long operation-timeout.
func Start(t testing.TB, nodes int, settings map[string]string) *Cluster {
	t.Helper()
	if nodes < 1 {
		t.Fatalf("rondotest: a cluster needs at least 1 node, not %d", nodes)
	}
	for name := range settings {
		if slices.Contains(ownSettings, strings.ToLower(name)) {
			t.Fatalf("rondotest: Start chooses the setting %s: remove it, or use package embedded", name)
		}
	}
	c := new(Cluster)
	var founders []string
	for range nodes {
		m := &member{addresses: reserveAddresses(t)}
		c.members, founders = append(c.members, m), append(founders, m.gossip)
	}
	log := slog.New(slog.NewTextHandler(t.Output(), nil))
	for i, m := range c.members {
		name := fmt.Sprint("node", i)
		m.options = inprocess.Options{Dir: t.TempDir(), Settings: maps.Clone(settings), Logger: log.With("rondo", name), Defaults: map[string]string{
			"listen": m.listen, "forward": m.forward, "admin": m.admin, "peer": m.peer, "gossip": m.gossip,
			"name": name, "founders": strings.Join(founders, ","),
			"partition.slots": "1024", "operation-timeout": "5s", "disk.reserve": "64mb", "log.level": "warn",
		}}
	}
	t.Cleanup(func() {
		for i := range c.members {
			c.Kill(t, i) // faster than Stop, and the data is not needed
		}
	})
	c.start(t, c.members...)
	return c
}

// Addr returns the host:port of a node for plain Redis clients. Every node serves all keys.
func (c *Cluster) Addr(node int) string { return c.members[node].forward }

// ClusterAddrs returns the host:port of each node for Redis Cluster clients.
func (c *Cluster) ClusterAddrs() []string {
	addrs := make([]string, len(c.members))
	for i, m := range c.members {
		addrs[i] = m.listen
	}
	return addrs
}

// AdminAddr returns the host:port of a node's console, metrics and admin API.
func (c *Cluster) AdminAddr(node int) string { return c.members[node].admin }

// Stop stops a node if it runs, as SIGTERM does: the node notifies the other nodes, and answers its running commands.
func (c *Cluster) Stop(t testing.TB, node int) {
	t.Helper()
	c.end(t, node, (*inprocess.Node).Close)
}

// Kill stops a node if it runs, and cuts its connections without notice. To clients and other nodes, that looks like a crash.
// The node's files are closed in order, so Kill does not test the loss of unsynced writes.
func (c *Cluster) Kill(t testing.TB, node int) {
	t.Helper()
	c.end(t, node, (*inprocess.Node).Kill)
}

// Restart starts a node again, and stops it first if it runs. It returns when all running nodes reach each other.
func (c *Cluster) Restart(t testing.TB, node int) {
	t.Helper()
	c.Stop(t, node)
	c.start(t, c.members[node])
}

func (c *Cluster) end(t testing.TB, node int, how func(*inprocess.Node) error) {
	t.Helper()
	m := c.members[node]
	if m.node == nil {
		return
	}
	if err := how(m.node); err != nil {
		t.Errorf("rondotest: node %d: %v", node, err)
	}
	m.node = nil
}

func (c *Cluster) start(t testing.TB, members ...*member) {
	t.Helper()
	// The test's context has ended before its cleanups run, and a cleanup may restart a node.
	ctx, cancel := context.WithTimeout(context.Background(), startWithin)
	defer cancel()
	group, starting := errgroup.WithContext(ctx)
	for _, m := range members {
		group.Go(func() (err error) {
			m.node, err = inprocess.Start(starting, m.options)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		t.Fatalf("rondotest: start a node: %v", err)
	}
	for !c.connected() {
		if stdx.Sleep(ctx, 5*time.Millisecond) != nil {
			t.Fatalf("rondotest: the nodes do not reach each other after %v", startWithin)
		}
	}
}

func (c *Cluster) connected() bool {
	for _, from := range c.members {
		for _, to := range c.members {
			if from.node != nil && to.node != nil && from.node.Misses(to.node) {
				return false
			}
		}
	}
	return true
}
