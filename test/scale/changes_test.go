//go:build blackbox && linux

package scale

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

const changedKeys = 5000

// cost is what all nodes of a cluster have used.
type cost struct {
	cpu  time.Duration
	read int64 // bytes from files and sockets
}

// TestWorkFollowsChanges compares background work on two clusters, one with ten times the keys of the other.
// All keys are in 16 slots of one partition, and have a distant expiry. Neither cluster's rows fit into its caches.
func TestWorkFollowsChanges(t *testing.T) {
	if testing.Short() {
		t.Skip("make large-nodes runs it")
	}
	keys := harness.Number(t, "KEYS", 50_000, 0)
	small, large := loadedCluster(t, keys), loadedCluster(t, 10*keys)
	harness.AwaitPurgeWindow(time.Now())
	for _, c := range []*cluster{small, large} {
		c.Admin("repair", "--watch")
		c.quiet()
	}
	for _, work := range []struct {
		name string
		run  func(*cluster) cost
	}{
		{"repair after writes", (*cluster).repairCost}, {"restart after kill -9", (*cluster).restartCost},
		{"return after missed writes", (*cluster).returnCost}, {"expiry", (*cluster).expiryCost},
	} {
		a, b := work.run(small), work.run(large)
		t.Logf("%-27s %5.2f s, %6.1f MB; with ten times the keys %5.2f s, %6.1f MB", work.name, a.cpu.Seconds(), float64(a.read)/1e6, b.cpu.Seconds(), float64(b.read)/1e6)
		if b.cpu > 2*a.cpu || b.read > 2*a.read {
			t.Errorf("%s costs more than twice as much with ten times the keys", work.name)
		}
	}
	small.awaitKeys(small.Nodes[2], keys-changedKeys)
	large.awaitKeys(large.Nodes[2], 10*keys-changedKeys)
}

func loadedCluster(t *testing.T, keys int) *cluster {
	c := startCluster(t, 3, 100, "--partition.slots", "1024", "--cache.rows", "1mb", "--cache.blocks", "4mb", "--repair.interval", "off", "--hints.window", "1s")
	tags := firstTags(16)
	c.tag = func(key int) string { return tags[key%len(tags)] }
	c.each(c.Nodes[0], nil, keys, func(key int) ([]string, string) {
		name, value := c.entry(key, 1)
		return []string{"SET", name, value, "EX", "86400"}, "+OK\r\n"
	})
	c.moveRowsToTables()
	return c
}

// moveRowsToTables restarts all nodes, which also empties their caches.
func (c *cluster) moveRowsToTables() {
	for _, n := range c.Nodes {
		n.Stop()
		n.Start()
	}
	c.AwaitStable()
	c.quiet()
}

// costOf includes the work that the nodes put off. work may start nodes, but must stop none.
func (c *cluster) costOf(work func()) cost {
	before := c.used()
	work()
	c.quiet()
	after := c.used()
	return cost{after.cpu - before.cpu, after.read - before.read}
}

func (c *cluster) used() (sum cost) {
	for _, n := range c.Nodes {
		if n.Running() {
			sum.cpu += c.CPU(n)
			sum.read += (&node{Node: n, t: c.t}).figure("io", "rchar")
		}
	}
	return sum
}

func (c *cluster) repairCost() cost {
	c.write(c.Nodes[0], changedKeys, 2)
	return c.costOf(func() { c.Admin("repair", "--watch") })
}

func (c *cluster) restartCost() cost {
	c.write(c.Nodes[0], changedKeys, 3)
	c.Nodes[2].Kill()
	return c.costOf(func() {
		c.Nodes[2].Start()
		c.AwaitStable()
	})
}

// returnCost first uses up hints.window, so that only a repair can bring the writes.
func (c *cluster) returnCost() cost {
	first, last := c.Nodes[0], c.Nodes[2]
	last.Kill()
	c.write(first, 1, 4)
	<-time.After(3 * time.Second)
	c.write(first, changedKeys, 5)
	if dropped := c.Sum("rondo_core_hints_dropped_total", c.Nodes[:2]...); dropped < changedKeys {
		c.t.Fatalf("only %.0f hints were dropped", dropped)
	}
	defer c.check(last, "ONE", changedKeys, 5)
	return c.costOf(func() {
		last.Start()
		c.AwaitStable()
		c.Admin("repair", "--watch")
	})
}

func (c *cluster) expiryCost() cost {
	return c.costOf(func() {
		c.each(c.Nodes[0], nil, changedKeys, func(key int) ([]string, string) { return []string{"EXPIRE", c.name(key), "3"}, ":1\r\n" })
		c.Until("the expiry", func() bool { return c.expiredKeys() >= changedKeys })
	})
}

func (c *cluster) expiredKeys() (sum int) {
	for _, n := range c.Nodes {
		var count int
		_, rest, _ := strings.Cut(harness.Dial(c.t, n.Clients).Do("INFO", "stats"), "\nexpired_keys:")
		_, err := fmt.Sscan(rest, &count)
		harness.Must(c.t, err)
		sum += count
	}
	return sum
}

// awaitMetric waits until the sum of a metric over some nodes has reached a value. It asks seldom, because each answer takes CPU time.
func (c *cluster) awaitMetric(name string, least float64, nodes ...*harness.Node) {
	c.t.Helper()
	c.Eventually(name, func() error {
		<-time.After(time.Second)
		got := c.Sum(name, nodes...)
		return harness.Unless(got >= least, "it is %.0f, want %.0f", got, least)
	})
}

func (c *cluster) awaitKeys(n *harness.Node, keys int) {
	c.t.Helper()
	conn := harness.Dial(c.t, n.Forward)
	c.Eventually(fmt.Sprint(keys, " keys"), func() error {
		got := conn.Do("DBSIZE")
		return harness.Unless(got == fmt.Sprintf(":%d\r\n", keys), "%q", got)
	})
}
