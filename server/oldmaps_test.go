package server_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
)

// revive ends kill.
func revive(w *servertest.Cluster, i int, version uint64) {
	w.Down[i].Store(false)
	for _, n := range w.Nodes {
		n.PeerUp(object.NodeID(i + 1))
	}
	w.UpdateTopology(version)
}

// dialFirst connects to the cluster ports of the first n nodes.
func dialFirst(w *servertest.Cluster, n int) (clients []*servertest.Client) {
	for _, r := range w.Servers[:n] {
		clients = append(clients, r.DialCluster())
	}
	return clients
}

const oldMapKeys = 40

func setOldMapKeys(w *servertest.Cluster, prefix string) {
	c := w.Servers[0].DialForward()
	for i := range oldMapKeys {
		c.Want("OK", "SET", fmt.Sprint(prefix, i), "v")
	}
}

// wantAllKeys checks DBSIZE, KEYS and SCAN over the connections of one client. It returns how many keys SCAN has repeated.
func wantAllKeys(t *testing.T, clients []*servertest.Client) (repeated int) {
	t.Helper()
	size, listed, returned, scanned := int64(0), 0, 0, map[string]bool{}
	for _, c := range clients {
		size += c.Do("DBSIZE").Int
		c.Do("MULTI")
		c.Do("KEYS", "*")
		listed += len(c.Do("EXEC").Elems[0].Elems)
		for cursor, first := "0", true; first || cursor != "0"; first = false {
			page := c.Do("SCAN", cursor, "COUNT", "5")
			cursor = page.Elems[0].Str
			for _, key := range page.Elems[1].Elems {
				returned, scanned[key.Str] = returned+1, true
			}
		}
	}
	if size != oldMapKeys || listed != oldMapKeys || len(scanned) != oldMapKeys {
		t.Errorf("%d known nodes: DBSIZE %d, KEYS %d, SCAN %d", len(clients), size, listed, len(scanned))
	}
	return returned - len(scanned)
}

func TestOldMapOutlastsNewerMapAtItsAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		for _, r := range w.Servers {
			r.Srv.AgePromotions()
		}
		setOldMapKeys(w, "k")
		w.Kill(2, 2)
		old := dialFirst(w, 2)
		for _, c := range old {
			c.Do("PING")
		}
		fetcher := dialFirst(w, 1)[0]
		fetcher.Do("CLUSTER", "SLOTS")
		revive(w, 2, 3)
		fetcher.Do("CLUSTER", "SLOTS")
		if repeated := wantAllKeys(t, dialFirst(w, 3)); repeated > 0 {
			t.Errorf("SCAN repeats %d keys for a new client", repeated)
		}
		wantAllKeys(t, old)
		for _, c := range old {
			c.Want("OK", "FLUSHALL")
		}
		w.Servers[0].DialForward().Want(":0", "DBSIZE")
	})
}

// No node knows of the client's map, as after a restart of all nodes.
func TestTrafficRevealsOldMap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		setOldMapKeys(w, "k")
		old := []*servertest.Client{w.Servers[0].DialAs("jedis"), w.Servers[1].DialAs("jedis")}
		old[0].Want("nil", "GET", w.TagAt(2))
		old[1].Want("nil", "GET", w.TagAt(1))
		wantAllKeys(t, old)
		wantAllKeys(t, dialFirst(w, 3))
		for _, c := range old {
			c.Want("OK", "FLUSHALL")
		}
		w.Servers[0].DialForward().Want(":0", "DBSIZE")
	})
}

func TestOldMapOutlastsItsSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 4, 3)
		setOldMapKeys(w, "k")
		w.Kill(3, 2)
		dialFirst(w, 3)[2].Do("CLUSTER", "SLOTS")
		time.Sleep(2 * time.Second) // of virtual time
		revive(w, 3, 3)
		w.Kill(2, 4)
		wantAllKeys(t, dialFirst(w, 2))
	})
}

// Both clients have the same address, and use new connections. With one replica, no stand-in has the missing keys.
func TestOldMapCoversAllKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, replicas := range []int{1, 3} {
			w := servertest.NewCluster(t, 4, replicas)
			setOldMapKeys(w, "k")
			w.Kill(3, 2)
			dialFirst(w, 2)[1].Do("CLUSTER", "SLOTS")
			revive(w, 3, 3)
			old, current := dialFirst(w, 3), dialFirst(w, 4)
			current[0].Do("CLUSTER", "SLOTS")
			for _, clients := range [][]*servertest.Client{old, current} {
				wantAllKeys(t, clients)
			}
			for _, c := range old {
				c.Want("OK", "FLUSHDB")
			}
			w.Servers[0].DialForward().Want(":0", "DBSIZE")
			for i := 0; servertest.Show(current[3].Do("SET", fmt.Sprint("last", i), "v")) != "OK"; {
				i++
			}
			if got := servertest.Show(old[0].Do("RANDOMKEY")); got == "nil" {
				t.Errorf("%d replicas: RANDOMKEY finds no key", replicas)
			}
		}
	})
}

// nodeLines returns CLUSTER NODES, line by line.
func nodeLines(c *servertest.Client) []string {
	return strings.Split(strings.TrimSpace(c.Do("CLUSTER", "NODES").Str), "\n")
}

func TestSpringIsShownOnlyThePrimariesThatJedisKnows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		setOldMapKeys(w, "k")
		w.Kill(2, 2)
		pool := []*servertest.Client{w.Servers[0].DialAs("jedis"), w.Servers[1].DialAs("jedis")}
		pool[1].Do("CLUSTER", "SLOTS")
		before := nodeLines(pool[0])
		revive(w, 2, 3)
		time.Sleep(time.Second)
		dialFirst(w, 3)[2].Want("PONG", "PING") // a health check
		for range 2 {                           // CLUSTER NODES itself teaches Jedis nothing
			if got := nodeLines(pool[0]); len(before) != 2 || !slices.Equal(got, before) {
				t.Errorf("with the old map: %q, want two nodes as in %q", got, before)
			}
		}
		wantAllKeys(t, pool)
		pool[1].Do("CLUSTER", "SLOTS")
		if got := nodeLines(pool[0]); len(got) != 3 {
			t.Errorf("with the new map: %q", got)
		}
	})
}

func TestLettuceReloadsAMapWithoutDeadNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		w.Kill(2, 2)
		c := w.Servers[0].DialAs("Lettuce")
		all := nodeLines(c)
		c.Want("OK", "CLIENT", "SETNAME", "lettuce#ClusterTopologyRefresh")
		if got := nodeLines(c); len(all) != 3 || !slices.Equal(got, all[:2]) {
			t.Errorf("got %q, want the live nodes of %q", got, all)
		}
	})
}

func TestSlotsWithoutReplicaAreNotSkipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 2, 1)
		setOldMapKeys(w, "k")
		w.Kill(1, 2)
		for _, words := range [][]string{{"DBSIZE"}, {"KEYS", "*"}, {"FLUSHDB"}} {
			if got := dialFirst(w, 1)[0].Do(words...); !got.IsError() {
				t.Errorf("%s: %s, want an error", words[0], servertest.Show(got))
			}
		}
	})
}

func TestOldMapHearsAllEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const channel = "__keyevent@0__:set"
		for _, when := range []string{"before the death", "before the return", "after the return"} {
			w := servertest.NewCluster(t, 3, 3, func(o *server.Options) { o.Settings.KeyEvents = "E$" })
			var listeners []*servertest.Client
			listen := func(clients ...*servertest.Client) {
				for _, c := range clients {
					c.Do("SUBSCRIBE", channel)
				}
				listeners = append(listeners, clients...)
			}
			at := func(now string) {
				for _, r := range w.Servers {
					r.Srv.ObserveTopology()
				}
				if now == when {
					listen(dialFirst(w, 2)...)
				}
			}
			wantEachOnce := func(prefix string) {
				setOldMapKeys(w, prefix)
				for _, c := range dialFirst(w, 3) {
					c.Do("PUBLISH", channel, "end") // it follows the node's events
				}
				heard, distinct := 0, map[string]bool{}
				for _, c := range listeners {
					for ends := 0; ends < 3; {
						m, err := c.Read()
						switch {
						case err != nil:
							t.Fatal(err)
						case m.Elems[2].Str == "end":
							ends++
						default:
							heard, distinct[m.Elems[2].Str] = heard+1, true
						}
					}
				}
				if heard != oldMapKeys || len(distinct) != oldMapKeys {
					t.Errorf("subscribed %s at %d nodes: %d events of %d keys", when, len(listeners), heard, len(distinct))
				}
			}
			at("before the death")
			w.Kill(2, 2)
			dialFirst(w, 1)[0].Do("CLUSTER", "NODES")
			at("before the return")
			revive(w, 2, 3)
			at("after the return")
			servertest.Eventually(t, "the returned node knows the subscribers", func() bool { return w.Nodes[2].PubSub().Clients(pubsub.Channel, channel) == 2 })
			wantEachOnce("a")
			listen(dialFirst(w, 3)[2])
			wantEachOnce("b")
		}
	})
}

func TestOldMapSeesAllSubscribers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		w.Kill(2, 2)
		old := dialFirst(w, 2)
		old[1].Do("CLUSTER", "SHARDS")
		revive(w, 2, 3)
		w.Servers[2].DialForward().Do("SUBSCRIBE", "x")
		old[0].Want(`["x" :1]`, "PUBSUB", "NUMSUB", "x")
		old[1].Want(`["x" :0]`, "PUBSUB", "NUMSUB", "x")
		dialFirst(w, 3)[2].Want(`["x" :1]`, "PUBSUB", "NUMSUB", "x")
		old[0].Want(`["x" :0]`, "PUBSUB", "NUMSUB", "x")
		old[0].Want(`["x"]`, "PUBSUB", "CHANNELS")
	})
}

// Gossip can report a death after the node has returned and sent its subscriptions. No PeerUp follows while the node is held down.
func TestShardChannelSurvivesLateDeath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 2, 2)
		c := dialFirst(w, 2)
		c[1].Do("SSUBSCRIBE", "s")
		w.Nodes[0].PubSub().Tick()
		c[0].Do("DBSIZE") // its round trips follow the subscriptions
		w.Nodes[0].PeerDown(2)
		w.Nodes[0].PubSub().Tick()
		servertest.Eventually(t, "the subscriber counts again", func() bool { return w.Nodes[0].PubSub().Clients(pubsub.Shard, "s") == 1 })
		c[0].Do("SPUBLISH", "s", "1")
		c[1].Next(`["smessage" "s" "1"]`)
	})
}
