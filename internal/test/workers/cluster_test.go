//go:build blackbox

package workers

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/internal/test/harness"
)

const defaultDB, oneSlotDB = "0", "1"

// cluster is the ring under one application.
type cluster struct {
	*harness.Ring
	t       *testing.T
	options harness.Options
	db      string
	keys    []string      // in the slots that the application uses most
	home    *harness.Node // the application connects to it
}

func startCluster(t *testing.T, size int, db string, keys []string) *cluster {
	c := &cluster{t: t, db: db, keys: keys}
	if db == oneSlotDB {
		c.options.Flags = []string{"--databases.one-slot", db}
		c.keys = []string{db} // the database has the slot of its number
	}
	c.Ring = harness.StartRing(t, size, c.options)
	// The last replica does not become the primary: a node that keeps failing is held down, but only one node at a time.
	c.home = c.lastReplica(c.keys[0])
	return c
}

// lastReplica returns the last node on the preference list of a key.
func (c *cluster) lastReplica(key string) *harness.Node {
	client := redis.NewClient(&redis.Options{Addr: c.Nodes[0].Forward, Protocol: 2})
	defer func() { _ = client.Close() }()
	info, err := client.Do(c.t.Context(), "KEYINFO", key).Slice()
	if err != nil {
		c.t.Fatal(err)
	}
	replicas := field(info, "home_replicas").([]any)
	return c.nodeAt(field(replicas[len(replicas)-1].([]any), "address").(string))
}

// field returns a value of a map in RESP2.
func field(pairs []any, name string) any { return pairs[slices.Index(pairs, any(name))+1] }

// victim returns the node for a kill: the present primary of each key in turn, but never home.
func (c *cluster) victim(kill int) *harness.Node {
	client := redis.NewClient(&redis.Options{Addr: c.home.Clients})
	defer func() { _ = client.Close() }()
	//lint:ignore SA1019 CLUSTER SLOTS names the primary first
	ranges, err := client.ClusterSlots(c.t.Context()).Result() //nolint:staticcheck // the same
	if err != nil {
		c.t.Fatal(err)
	}
	for i := range c.keys {
		slot := harness.SlotOf(c.keys[(kill+i)%len(c.keys)])
		at := slices.IndexFunc(ranges, func(r redis.ClusterSlot) bool { return r.Start <= slot && slot <= r.End })
		if primary := c.nodeAt(ranges[at].Nodes[0].Addr); primary != c.home {
			return primary
		}
	}
	c.t.Fatalf("the application's node is the primary of all of %q", c.keys)
	return nil
}

func (c *cluster) nodeAt(addr string) *harness.Node {
	i := slices.IndexFunc(c.Nodes, func(n *harness.Node) bool { return n.Clients == addr })
	if i < 0 {
		c.t.Fatalf("no node has the address %s", addr)
	}
	return c.Nodes[i]
}

// restart starts a node that was killed, and waits until all nodes have all links. They may hold the node down for failing so often.
func (c *cluster) restart(victim *harness.Node) {
	victim.Start()
	for _, n := range c.Nodes {
		eventually(c.t, func() error {
			up, err := n.Metric("rondo_link_up", "")
			if err == nil && int(up) != len(c.Nodes)-1 {
				err = fmt.Errorf("the node at %s has %v links", n.Clients, up)
			}
			return err
		})
	}
}

// grow adds a node, and waits until its partitions have moved.
func (c *cluster) grow() {
	n := c.Join(c.t, "joiner", c.options)
	c.awaitRing(func(r ringStatus) bool { return len(r.Waiting) > 0 || len(r.Members) > len(c.Nodes) })
	if testing.Short() { // the cluster would admit the node after 10 seconds
		for _, step := range []string{"plan", "commit"} {
			if out, err := c.home.Run("admin", "ring", step); err != nil {
				c.t.Logf("the cluster will admit the node by itself: %v\n%s", err, out)
			}
		}
	}
	c.Nodes = append(c.Nodes, n)
	c.awaitRing(func(r ringStatus) bool { return r.Stage == "stable" && len(r.Members) == len(c.Nodes) })
	n.Await()
}

// ringStatus is a part of the page /admin/ring.
type ringStatus struct {
	Stage            string
	Waiting, Members []struct{}
}

func (c *cluster) awaitRing(until func(ringStatus) bool) {
	eventually(c.t, func() error {
		page, err := c.home.Page("/admin/ring")
		if err != nil {
			return err
		}
		var r ringStatus
		if err = json.Unmarshal(page, &r); err == nil && !until(r) {
			err = fmt.Errorf("the join does not go on: %s", page)
		}
		return err
	})
}

// eventually waits until check returns no error.
func eventually(t *testing.T, check func() error) {
	t.Helper()
	for end := time.Now().Add(stalled); ; time.Sleep(100 * time.Millisecond) {
		err := check()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			t.Fatal(err)
		}
	}
}
