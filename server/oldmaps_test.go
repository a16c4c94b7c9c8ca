package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/engine/object"
)

// revive ends kill.
func (w *town) revive(i int, version uint64) {
	w.down[i].Store(false)
	for _, n := range w.nodes {
		n.PeerUp(object.NodeID(i + 1))
	}
	w.redraw(version)
}

// dialFirst connects to the cluster ports of the first n nodes.
func (w *town) dialFirst(n int) (clients []*client) {
	for _, r := range w.servers[:n] {
		clients = append(clients, r.dialCluster())
	}
	return clients
}

const oldMapKeys = 40

func (w *town) setOldMapKeys(prefix string) {
	c := w.servers[0].dialForward()
	for i := range oldMapKeys {
		c.want("OK", "SET", fmt.Sprint(prefix, i), "v")
	}
}

// wantAllKeys checks DBSIZE, KEYS and SCAN over the connections of one client. It returns how many keys SCAN has repeated.
func wantAllKeys(t *testing.T, clients []*client) (repeated int) {
	t.Helper()
	size, listed, returned, scanned := int64(0), 0, 0, map[string]bool{}
	for _, c := range clients {
		size += c.do("DBSIZE").Int
		c.do("MULTI")
		c.do("KEYS", "*")
		listed += len(c.do("EXEC").Elems[0].Elems)
		for cursor, first := "0", true; first || cursor != "0"; first = false {
			page := c.do("SCAN", cursor, "COUNT", "5")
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
		w := newTown(t, 3, 3)
		for _, r := range w.servers {
			r.srv.AgePromotions()
		}
		w.setOldMapKeys("k")
		w.kill(2, 2)
		old := w.dialFirst(2)
		for _, c := range old {
			c.do("PING")
		}
		fetcher := w.dialFirst(1)[0]
		fetcher.do("CLUSTER", "SLOTS")
		w.revive(2, 3)
		fetcher.do("CLUSTER", "SLOTS")
		if repeated := wantAllKeys(t, w.dialFirst(3)); repeated > 0 {
			t.Errorf("SCAN repeats %d keys for a new client", repeated)
		}
		wantAllKeys(t, old)
		for _, c := range old {
			c.want("OK", "FLUSHALL")
		}
		w.servers[0].dialForward().want(":0", "DBSIZE")
	})
}

// Both clients have the same address, and use new connections. With one replica, no stand-in has the missing keys.
func TestOldMapCoversAllKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, replicas := range []int{1, 3} {
			w := newTown(t, 4, replicas)
			w.setOldMapKeys("k")
			w.kill(3, 2)
			w.dialFirst(2)[1].do("CLUSTER", "SLOTS")
			w.revive(3, 3)
			old, current := w.dialFirst(3), w.dialFirst(4)
			current[0].do("CLUSTER", "SLOTS")
			for _, clients := range [][]*client{old, current} {
				wantAllKeys(t, clients)
			}
			for _, c := range old {
				c.want("OK", "FLUSHDB")
			}
			w.servers[0].dialForward().want(":0", "DBSIZE")
			for i := 0; show(current[3].do("SET", fmt.Sprint("last", i), "v")) != "OK"; {
				i++
			}
			if got := show(old[0].do("RANDOMKEY")); got == "nil" {
				t.Errorf("%d replicas: RANDOMKEY finds no key", replicas)
			}
		}
	})
}

// nodeLines returns CLUSTER NODES, line by line.
func (c *client) nodeLines() []string {
	return strings.Split(strings.TrimSpace(c.do("CLUSTER", "NODES").Str), "\n")
}

func TestSpringIsShownOnlyThePrimariesThatJedisKnows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		w.setOldMapKeys("k")
		w.kill(2, 2)
		pool := []*client{w.servers[0].dialAs("jedis"), w.servers[1].dialAs("jedis")}
		pool[1].do("CLUSTER", "SLOTS")
		before := pool[0].nodeLines()
		w.revive(2, 3)
		time.Sleep(time.Second)
		w.dialFirst(3)[2].want("PONG", "PING") // a health check
		for range 2 {                          // CLUSTER NODES itself teaches Jedis nothing
			if got := pool[0].nodeLines(); len(before) != 2 || !slices.Equal(got, before) {
				t.Errorf("with the old map: %q, want two nodes as in %q", got, before)
			}
		}
		wantAllKeys(t, pool)
		pool[1].do("CLUSTER", "SLOTS")
		if got := pool[0].nodeLines(); len(got) != 3 {
			t.Errorf("with the new map: %q", got)
		}
	})
}

func TestLettuceReloadsAMapWithoutDeadNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		w.kill(2, 2)
		c := w.servers[0].dialAs("Lettuce")
		all := c.nodeLines()
		c.want("OK", "CLIENT", "SETNAME", "lettuce#ClusterTopologyRefresh")
		if got := c.nodeLines(); len(all) != 3 || !slices.Equal(got, all[:2]) {
			t.Errorf("got %q, want the live nodes of %q", got, all)
		}
	})
}

func TestSlotsWithoutReplicaAreNotSkipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 2, 1)
		w.setOldMapKeys("k")
		w.kill(1, 2)
		for _, words := range [][]string{{"DBSIZE"}, {"KEYS", "*"}, {"FLUSHDB"}} {
			if got := w.dialFirst(1)[0].do(words...); !got.IsError() {
				t.Errorf("%s: %s, want an error", words[0], show(got))
			}
		}
	})
}

func TestOldMapHearsAllEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const channel = "__keyevent@0__:set"
		for _, when := range []string{"before the death", "before the return", "after the return"} {
			w := newTown(t, 3, 3, func(o *Options) { o.Settings.KeyEvents = "E$" })
			var listeners []*client
			listen := func(clients ...*client) {
				for _, c := range clients {
					c.do("SUBSCRIBE", channel)
				}
				listeners = append(listeners, clients...)
			}
			at := func(now string) {
				for _, r := range w.servers {
					r.srv.ObserveTopology()
				}
				if now == when {
					listen(w.dialFirst(2)...)
				}
			}
			wantEachOnce := func(prefix string) {
				w.setOldMapKeys(prefix)
				for _, c := range w.dialFirst(3) {
					c.do("PUBLISH", channel, "end") // it follows the node's events
				}
				heard, distinct := 0, map[string]bool{}
				for _, c := range listeners {
					for ends := 0; ends < 3; {
						m, err := c.read()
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
			w.kill(2, 2)
			w.dialFirst(1)[0].do("CLUSTER", "NODES")
			at("before the return")
			w.revive(2, 3)
			at("after the return")
			eventually(t, "the returned node knows the subscribers", func() bool { return w.nodes[2].PubSub().Clients(pubsub.Channel, channel) == 2 })
			wantEachOnce("a")
			listen(w.dialFirst(3)[2])
			wantEachOnce("b")
		}
	})
}

func TestOldMapSeesAllSubscribers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		w.kill(2, 2)
		old := w.dialFirst(2)
		old[1].do("CLUSTER", "SHARDS")
		w.revive(2, 3)
		w.servers[2].dialForward().do("SUBSCRIBE", "x")
		old[0].want(`["x" :1]`, "PUBSUB", "NUMSUB", "x")
		old[1].want(`["x" :0]`, "PUBSUB", "NUMSUB", "x")
		w.dialFirst(3)[2].want(`["x" :1]`, "PUBSUB", "NUMSUB", "x")
		old[0].want(`["x" :0]`, "PUBSUB", "NUMSUB", "x")
		old[0].want(`["x"]`, "PUBSUB", "CHANNELS")
	})
}
