package server

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/topology"
)

// Replies and errors are those of redis-server 7.0.15.
func TestSubscriptions(t *testing.T) {
	r := newRig(t)
	c, p := r.dialCluster(), r.dialForward()
	const confined = ": only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context"
	c.want(`["unsubscribe" nil :0]`, "UNSUBSCRIBE")
	c.want("PONG", "PING")
	c.want(`["subscribe" "a" :1]`, "SUBSCRIBE", "a", "b", "a")
	c.next(`["subscribe" "b" :2]`)
	c.next(`["subscribe" "a" :2]`)
	c.want(`["pong" ""]`, "PING")
	c.want(`["pong" "x"]`, "PING", "x")
	c.want("-ERR Can't execute 'get'"+confined, "GET", "x")
	c.want("-ERR Can't execute 'client|list'"+confined, "CLIENT", "LIST")
	c.want("-ERR Can't execute 'multi'"+confined, "MULTI")
	c.want(`["psubscribe" "a*" :3]`, "PSUBSCRIBE", "a*")
	c.want(`["ssubscribe" "s" :1]`, "SSUBSCRIBE", "s")

	p.want(":2", "PUBLISH", "a", "1")
	c.next(`["message" "a" "1"]`)
	c.next(`["pmessage" "a*" "a" "1"]`)
	p.want(":1", "SPUBLISH", "s", "2")
	c.next(`["smessage" "s" "2"]`)
	p.want(":0", "PUBLISH", "s", "3")
	p.want(`["a" "b"]`, "PUBSUB", "CHANNELS")
	p.want(`["b"]`, "PUBSUB", "CHANNELS", "b*")
	p.want(`["a" :1 "z" :0]`, "PUBSUB", "NUMSUB", "a", "z")
	p.want(":1", "PUBSUB", "NUMPAT")
	p.want(`["s"]`, "PUBSUB", "SHARDCHANNELS")
	p.want(`["s" :1]`, "PUBSUB", "SHARDNUMSUB", "s")
	p.want("-ERR unknown subcommand or wrong number of arguments for 'CHANNELS'. Try PUBSUB HELP.", "PUBSUB", "CHANNELS", "a", "b")
	if list := p.do("CLIENT", "LIST", "TYPE", "pubsub").Str; strings.Count(list, "\n") != 1 || !strings.Contains(list, " flags=P db=0 sub=2 psub=1 ssub=1 ") {
		t.Errorf("CLIENT LIST shows %s", list)
	}
	if info := p.do("INFO", "stats").Str; !strings.Contains(info, "pubsub_channels:2\r\npubsub_patterns:1\r\npubsubshard_channels:1\r\n") {
		t.Errorf("INFO shows %s", info)
	}

	c.want(`["unsubscribe" "a" :2]`, "UNSUBSCRIBE")
	c.next(`["unsubscribe" "b" :1]`)
	c.want(`["punsubscribe" "z" :1]`, "PUNSUBSCRIBE", "z")
	c.want(`["punsubscribe" "a*" :0]`, "PUNSUBSCRIBE")
	c.want("-ERR Can't execute 'get'"+confined, "GET", "x")
	c.want(`["sunsubscribe" "s" :0]`, "SUNSUBSCRIBE")
	c.want("nil", "GET", "x")

	c.want(`["subscribe" "a" :1]`, "SUBSCRIBE", "a")
	c.want("RESET", "RESET")
	p.want(":0", "PUBLISH", "a", "4")
	c.want("PONG", "PING")
	c.want(`["subscribe" "a" :1]`, "SUBSCRIBE", "a")
	_ = c.conn.Close()
	eventually(t, "the end of a connection ends its subscriptions", func() bool { return p.do("PUBLISH", "a", "5").Int == 0 })
}

// In RESP3 messages are pushes, and all commands may be used.
func TestSubscriptionsInRESP3(t *testing.T) {
	r := newRig(t)
	c, p := r.dialCluster(), r.dialCluster()
	c.do("HELLO", "3")
	c.send(encode("SUBSCRIBE", "a"))
	if v, err := c.read(); err != nil || v.Kind != resp.KindPush || show(v) != `["subscribe" "a" :1]` {
		t.Errorf("got %s, %v", show(v), err)
	}
	c.want("OK", "SET", "k", "v")
	c.want("PONG", "PING")
	p.want(":1", "PUBLISH", "a", "1")
	c.next(`["message" "a" "1"]`)
	c.want("OK", "MULTI")
	c.want("QUEUED", "SUBSCRIBE", "b")
	c.want("QUEUED", "PUBLISH", "b", "2")
	c.want(`[["subscribe" "b" :2] :1]`, "EXEC")
	c.next(`["message" "b" "2"]`)

	// Replies can be turned off, pushes cannot.
	c.send(encode("CLIENT", "REPLY", "OFF"))
	c.send(encode("GET", "k"))
	c.send(encode("SUBSCRIBE", "c"))
	c.next(`["subscribe" "c" :3]`)
	p.want(":1", "PUBLISH", "c", "3")
	c.next(`["message" "c" "3"]`)
}

func TestChannelsNeedTheRight(t *testing.T) {
	r := newRig(t)
	admin, c := r.dialCluster(), r.dialCluster()
	admin.want("OK", "ACL", "SETUSER", "u", "on", "nopass", "+@all", "~*", "resetchannels")
	c.want("OK", "AUTH", "u", "x")
	const no = "-NOPERM this user has no permissions to access one of the channels used as arguments"
	for _, words := range []string{"SUBSCRIBE c", "PSUBSCRIBE c", "SSUBSCRIBE c", "PUBLISH c 1", "SPUBLISH c 1"} {
		c.want(no, strings.Fields(words)...)
	}
	c.want(`["unsubscribe" "c" :0]`, "UNSUBSCRIBE", "c")
	c.want("OK", "SET", "k", "v")
	admin.want("OK", "ACL", "SETUSER", "u", "allchannels")
	c.want(`["subscribe" "c" :1]`, "SUBSCRIBE", "c")
	admin.want("OK", "ACL", "SETUSER", "u", "resetchannels")
	c.wantEnd()
}

// Messages and long replies do not mix, and messages stay in order, while many publish.
func TestPushesBetweenReplies(t *testing.T) {
	r := newRig(t)
	c := r.dialCluster()
	c.do("HELLO", "3")
	long := strings.Repeat("v", 3*DirectBulk)
	c.want("OK", "SET", "long", long)
	c.want(`["subscribe" "a" :1]`, "SUBSCRIBE", "a")
	const publishers, each = 4, 300
	var all sync.WaitGroup
	for i := range publishers {
		p := r.dialCluster()
		all.Go(func() {
			for n := range each {
				p.want(":1", "PUBLISH", "a", fmt.Sprintf("%d %d", i, n))
			}
		})
	}
	asked, answered := 0, 0
	next := make([]int, publishers)
	for messages := 0; messages < publishers*each || answered < asked; {
		if asked == answered && messages < publishers*each {
			c.send(append(encode("MGET", "long", "long"), encode("GET", "long")...))
			asked += 2
		}
		v, err := c.read()
		switch {
		case err != nil:
			t.Fatal(err)
		case len(v.Elems) == 3:
			messages++
			from, n, _ := strings.Cut(v.Elems[2].Str, " ")
			i, _ := strconv.Atoi(from)
			if n != strconv.Itoa(next[i]) {
				t.Fatalf("message %s of publisher %d, want %d", n, i, next[i])
			}
			next[i]++
		case len(v.Elems) == 2 && v.Elems[0].Str == long && v.Elems[1].Str == long, v.Str == long:
			answered++
		default:
			t.Fatalf("a reply of %d bytes, %d elements", len(v.Str), len(v.Elems))
		}
	}
	all.Wait()
}

// A subscriber that does not read is cut at the limit. The publisher and other subscribers do not wait for it.
func TestSlowSubscriber(t *testing.T) {
	for name, limits := range map[string]PushLimits{
		"hard": {Hard: 1 << 20}, "soft": {Soft: 1 << 20, SoftFor: 10 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, func(o *Options) { o.Settings.PubSubLimits = limits })
			slow, good, p := r.dialCluster(), r.dialCluster(), r.dialCluster()
			slow.want(`["subscribe" "a" :1]`, "SUBSCRIBE", "a")
			good.want(`["subscribe" "a" :1]`, "SUBSCRIBE", "a")
			text := strings.Repeat("m", 100_000)
			for n := 0; p.info("closed_output_buffer_limit") == "0"; n++ {
				if n == 10000 {
					t.Fatal("the slow subscriber was not cut")
				}
				p.do("PUBLISH", "a", text)
				good.next(`["message" "a" "` + text + `"]`)
			}
			eventually(t, "one subscriber is left", func() bool { return p.do("PUBSUB", "NUMSUB", "a").Elems[1].Int == 1 })
			if n := p.info("closed_output_buffer_limit"); n != "1" {
				t.Errorf("%s clients were cut", n)
			}
		})
	}
}

func TestMessagesOverNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 2)
		a, b, c := w.servers[0], w.servers[1], w.servers[2]
		own, whole, third := a.dialCluster(), b.dialForward(), c.dialForward()
		own.want(`["subscribe" "x" :1]`, "SUBSCRIBE", "x")
		whole.want(`["subscribe" "x" :1]`, "SUBSCRIBE", "x")
		whole.want(`["psubscribe" "x*" :2]`, "PSUBSCRIBE", "x*")

		// The cluster port counts the subscribers of its node, the forwarding port those of the ring.
		third.want(":3", "PUBLISH", "x", "1")
		c.dialCluster().want(":0", "PUBLISH", "x", "2")
		a.dialCluster().want(":1", "PUBLISH", "x", "3")
		third.want(`["x" :2]`, "PUBSUB", "NUMSUB", "x")
		third.want(`["x"]`, "PUBSUB", "CHANNELS")
		third.want(":1", "PUBSUB", "NUMPAT")
		c.dialCluster().want(`["x" :0]`, "PUBSUB", "NUMSUB", "x")
		seen := map[string]int{}
		for range 3 {
			v, err := own.read()
			if err != nil {
				t.Fatal(err)
			}
			seen[show(v)]++
		}
		for n := 1; n <= 3; n++ {
			if seen[fmt.Sprintf(`["message" "x" "%d"]`, n)] != 1 {
				t.Errorf("got %v, want each message once", seen)
			}
		}

		// Shard channels are served by the replicas of their slot.
		homes, other := w.replicasOf("s")
		moved := w.servers[other].dialCluster()
		if got := show(moved.do("SSUBSCRIBE", "s")); !strings.HasPrefix(got, "-MOVED ") {
			t.Errorf("SSUBSCRIBE at a node that is no replica: %s", got)
		}
		if got := show(moved.do("SPUBLISH", "s", "1")); !strings.HasPrefix(got, "-MOVED ") {
			t.Errorf("SPUBLISH at a node that is no replica: %s", got)
		}
		moved.want(`["ssubscribe" "s" :1]`, "SSUBSCRIBE", "s", "t") // channels of several slots are served anywhere, and stay
		moved.next(`["ssubscribe" "t" :2]`)
		w.redraw(2)
		awaitSlotCheck()
		home := w.servers[homes[0]].dialCluster()
		home.want(`["ssubscribe" "s" :1]`, "SSUBSCRIBE", "s")
		w.servers[homes[1]].dialCluster().want(":0", "SPUBLISH", "s", "1")
		home.next(`["smessage" "s" "1"]`)
		moved.next(`["smessage" "s" "1"]`)

		w.kill(0, 2)
		third.want(":2", "PUBLISH", "x", "4")
	})
}

// A message that follows a write in a pipeline comes after it.
func TestWriteBeforeMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		c, p := w.servers[0].dialForward(), w.servers[1].dialForward()
		c.do("HELLO", "3")
		c.do("SUBSCRIBE", "done")
		for i := range 100 {
			key := "k" + strconv.Itoa(i)
			p.send(append(encode("SET", key, "v"), encode("PUBLISH", "done", key)...))
			c.next(`["message" "done" "` + key + `"]`)
			c.want(`"v"`, "GET", key)
			p.next("OK")
			p.next(":1")
		}
	})
}

// When the slot of a shard channel moves to other nodes, its subscribers on the cluster port are told to go there.
func TestShardChannelMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 2)
		homes, other := w.replicasOf("s")
		home := w.servers[homes[0]]
		c, whole := home.dialCluster(), home.dialForward()
		c.want(`["ssubscribe" "s" :1]`, "SSUBSCRIBE", "s")
		whole.want(`["ssubscribe" "s" :1]`, "SSUBSCRIBE", "s")
		v := topology.View{Version: 2, Epoch: 2, Self: object.NodeID(homes[0] + 1), Members: w.maps[homes[0]].Topology().Members}
		for range w.ring.Partitions() {
			v.Lists = append(v.Lists, []object.NodeID{object.NodeID(other + 1)})
		}
		w.maps[homes[0]].now.Store(mustTopology(t, v))
		c.next(`["sunsubscribe" "s" :0]`)
		p := w.servers[other].dialForward()
		eventually(t, "the other node has heard who has gone", func() bool { return show(p.do("PUBSUB", "SHARDNUMSUB", "s")) == `["s" :1]` })
		p.want(":1", "SPUBLISH", "s", "1")
		whole.next(`["smessage" "s" "1"]`)
	})
}

// What is published at another node right after the reply to SUBSCRIBE arrives.
func TestSubscriptionsAreKnownAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 5, 3)
		c, p := w.servers[0].dialForward(), w.servers[4].dialForward()
		for i := range 500 {
			name := strconv.Itoa(i)
			c.do("SUBSCRIBE", name)
			p.want(":1", "PUBLISH", name, "x")
			c.next(`["message" "` + name + `" "x"]`)
		}
	})
}

// Gossip can report a death after the node has returned and sent its subscriptions. No PeerUp follows while the node is held down.
func TestShardChannelSurvivesLateDeath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 2, 2)
		c := w.dialFirst(2)
		c[1].do("SSUBSCRIBE", "s")
		w.nodes[0].PubSub().Tick()
		c[0].do("DBSIZE") // its round trips follow the subscriptions
		w.nodes[0].PeerDown(2)
		w.nodes[0].PubSub().Tick()
		eventually(t, "the subscriber counts again", func() bool { return w.nodes[0].PubSub().Clients(pubsub.Shard, "s") == 1 })
		c[0].do("SPUBLISH", "s", "1")
		c[1].next(`["smessage" "s" "1"]`)
	})
}

// Without a living replica, the map names another node as the primary. That node accepts the subscription, and must keep it.
func TestShardChannelStaysAtFallback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 2, 1)
		homes, other := w.replicasOf("s")
		w.kill(homes[0], 2)
		r := w.servers[other]
		r.dialCluster().want(`["ssubscribe" "s" :1]`, "SSUBSCRIBE", "s")
		awaitSlotCheck()
		r.dialCluster().want(":1", "SPUBLISH", "s", "1")
	})
}

// A node that is no replica fetches the subscribers of the cluster port before it counts them.
func TestShardSubscribersAreCountedAnywhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for text, want := range map[string]string{
			"SPUBLISH s 1":         ":1",
			"PUBSUB SHARDNUMSUB s": `["s" :1]`,
			"PUBSUB SHARDCHANNELS": `["s"]`,

			"EVAL return(redis.call('pubsub','shardchannels')) 0":                        `["s"]`,
			"EVAL return{redis.call('incr',KEYS[1]),redis.call('spublish','s',1)} 1 KEY": "[:1 :1]",
		} {
			w := newTown(t, 2, 1)
			homes, other := w.replicasOf("s")
			home, far := w.servers[homes[0]], w.servers[other]
			home.dialCluster().do("SSUBSCRIBE", "s")
			eventually(t, "only the replica knows the subscriber", func() bool {
				for _, n := range w.nodes {
					n.PubSub().Tick()
				}
				return w.nodes[other].PubSub().Clients(pubsub.Shard, "s") == 0
			})
			key := "k"
			for at, _ := w.replicasOf(key); at[0] != other; at, _ = w.replicasOf(key) {
				key += "k"
			}
			far.dialForward().want(want, strings.Fields(strings.Replace(text, " KEY", " "+key, 1))...)
		}
	})
}

// awaitSlotCheck waits until the servers have compared their shard channels with a new slot map, which they do once a second.
func awaitSlotCheck() { time.Sleep(3 * time.Second) }
