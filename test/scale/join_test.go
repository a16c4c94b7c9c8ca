//go:build blackbox && linux

package scale

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/test/harness"
)

// TestJoinCost prints the CPU time of all nodes while a fourth node joins. With AGED=1 the keys are older than the purge watermark, as most keys
// of a large cluster are. With AGED=0 the journals still name every key.
func TestJoinCost(t *testing.T) {
	if testing.Short() {
		t.Skip("make large-nodes runs it")
	}
	keys := harness.Number(t, "KEYS", 500_000, 0)
	c := startCluster(t, 3, harness.Number(t, "VALUE", 100, 0), "--partition.slots", strconv.Itoa(harness.Number(t, "SLOTS", 1024, 0)),
		"--rebalance", "manual", "--transfer.rate", "off")
	c.write(c.Nodes[0], keys, 1)
	if harness.Number(t, "AGED", 1, 0) == 1 {
		harness.AwaitPurgeWindow(time.Now())
		c.Admin("repair", "--watch")
	}
	added := c.plan()
	c.phase("join", func() {
		c.Admin("ring", "commit")
		added.Await()
		c.AwaitStable()
		c.AwaitStatus(c.Nodes[0], "the former owners to clear", func(v *adminapi.Ring) bool { return v.Cleared })
	})
	for _, n := range c.Nodes {
		t.Logf("%s: %.1f s of CPU since its start, %.0f MB in tables", n.Clients, c.CPU(n).Seconds(), c.Sum("rondo_store_table_bytes", n)/1e6)
	}
	c.check(added, "ONE", min(keys, 20_000), 1)
}

// plan starts a further node, and stages its join.
func (c *cluster) plan(flags ...string) *harness.Node {
	added := c.Join(c.t, "added", c.Options)
	for _, n := range c.Nodes {
		c.Until(n.String()+" knows the new node", func() bool {
			page, _ := n.Page("/admin/ring")
			return strings.Contains(string(page), added.Clients)
		})
	}
	c.Admin(append([]string{"ring", "plan"}, flags...)...)
	c.Add(added)
	return added
}

// TestLoadResumes moves a partition of several tables, most of it in one hash. The new owner is killed after its first table, and then each old
// owner. In the end the new owner alone must have all keys.
func TestLoadResumes(t *testing.T) {
	if testing.Short() {
		t.Skip("make large-nodes runs it")
	}
	const keys, fields, members = 4000, 6000, 5000
	c := startCluster(t, 3, 8000, "--partition.slots", "1024", "--rebalance", "manual", "--transfer.rate", "16mb")
	tags, first, long := firstTags(3), c.Nodes[0], strings.Repeat("long", 1<<20)
	c.tag = func(int) string { return tags[0] }
	conn := harness.Dial(t, first.Forward)
	conn.Do("FLUSHALL")
	c.write(first, keys, 1)
	c.each(first, []string{"SET", "long" + tags[0], long}, fields, func(i int) ([]string, string) {
		field, value := c.entry(i, 2)
		return []string{"HMSET", "hash" + tags[1], field, value}, "+OK\r\n"
	})
	zadd := []string{"ZADD", "board" + tags[2]}
	for i := range members {
		zadd = append(zadd, strconv.Itoa(-i), strconv.Itoa(i))
	}
	conn.Do(zadd...)
	conn.Do("EXPIRE", "board"+tags[2], "3600")

	const moved = "rondo_core_moved_in_bytes_total"
	added := c.plan("--join", "all", "--replicas", "4")
	c.Admin("ring", "commit")
	added.Await()
	c.awaitMetric(moved, 70e6, added)
	added.Kill()
	added.Start()
	c.awaitMetric(moved, 2e6, added)
	for _, n := range c.Nodes[:3] {
		n.Kill()
	}
	for _, n := range c.Nodes[:3] {
		n.Start()
	}
	c.AwaitStable()
	if got := c.Sum(moved, added); got > 80e6 {
		t.Errorf("%.0f MB were loaded after the restart; the keys before the hash should have stayed", got/1e6)
	}
	for _, n := range c.Nodes[:3] {
		n.Kill()
	}
	c.check(added, "ONE", keys, 1)
	readOne := []string{"CONSISTENCY", "READ", "ONE"}
	c.each(added, readOne, fields, func(i int) ([]string, string) {
		field, value := c.entry(i, 2)
		return []string{"HGET", "hash" + tags[1], field}, bulk(value)
	})
	for command, want := range map[string]string{
		"GET long" + tags[0]:           bulk(long),
		"HLEN hash" + tags[1]:          fmt.Sprintf(":%d\r\n", fields),
		"ZRANK board" + tags[2] + " 0": fmt.Sprintf(":%d\r\n", members-1),
		"DBSIZE":                       fmt.Sprintf(":%d\r\n", keys+3),
	} {
		c.each(added, readOne, 1, func(int) ([]string, string) { return strings.Fields(command), want })
	}
}
