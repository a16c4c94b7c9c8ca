//go:build blackbox

package workers

import (
	"slices"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/test/harness"
)

const defaultDB, oneSlotDB = "0", "1"

// cluster is the ring under one application.
type cluster struct {
	*harness.Ring
	t    *testing.T
	db   string
	keys []string      // in the slots that the application uses most
	home *harness.Node // the application connects to it
}

func startCluster(t *testing.T, size int, db string, keys []string) *cluster {
	c := &cluster{t: t, db: db, keys: keys}
	var o harness.Options
	if db == oneSlotDB {
		o.Flags = []string{"--databases.one-slot", db}
		c.keys = []string{db} // the database has the slot of its number
	}
	c.Ring = harness.StartRing(t, size, o)
	c.Patience = stalled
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
	return c.Find(field(replicas[len(replicas)-1].([]any), "address").(string))
}

// field returns a value of a map in RESP2.
func field(pairs []any, name string) any { return pairs[slices.Index(pairs, any(name))+1] }

// victim returns the node for a kill: the present primary of each key in turn, but never home.
func (c *cluster) victim(kill int) *harness.Node {
	primaryOf := c.Primaries(c.home)
	for i := range c.keys {
		if primary := primaryOf(c.keys[(kill+i)%len(c.keys)]); primary != c.home {
			return primary
		}
	}
	c.t.Fatalf("the application's node is the primary of all of %q", c.keys)
	return nil
}

// restart starts a node that was killed, and waits until all nodes have all links. They may hold the node down for failing so often.
func (c *cluster) restart(victim *harness.Node) {
	victim.Start()
	for _, n := range c.Nodes {
		c.Until(n.String()+" has all links", func() bool { return int(c.Sum("rondo_link_up", n)) == len(c.Nodes)-1 })
	}
}

// grow adds a node, and waits until its partitions have moved.
func (c *cluster) grow() {
	n := c.Join(c.t, "joiner", c.Options)
	c.AwaitStatus(c.home, "the new node is known", func(r *adminapi.Ring) bool { return len(r.Waiting) > 0 || len(r.Members) > len(c.Nodes) })
	if testing.Short() { // the cluster would admit the node after 10 seconds
		for _, step := range []string{"plan", "commit"} {
			if out, err := c.home.Run("admin", "ring", step); err != nil {
				c.t.Logf("the cluster will admit the node by itself: %v\n%s", err, out)
			}
		}
	}
	c.Admitted(n)
}
