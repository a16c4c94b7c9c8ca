package client_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/routing/topology"
	"github.com/rondokv/rondo/test/servertest"
)

// Replies and errors are those of redis-server 7.0.15.
func TestSubscriptions(t *testing.T) {
	r := servertest.NewServer(t)
	c, p := r.DialCluster(), r.DialForward()
	const confined = ": only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context"
	c.Want(`["unsubscribe" nil :0]`, "UNSUBSCRIBE")
	c.Want("PONG", "PING")
	c.Want(`["subscribe" "a" :1]`, "SUBSCRIBE", "a", "b", "a")
	c.Next(`["subscribe" "b" :2]`)
	c.Next(`["subscribe" "a" :2]`)
	c.Want(`["pong" ""]`, "PING")
	c.Want(`["pong" "x"]`, "PING", "x")
	c.Want("-ERR Can't execute 'get'"+confined, "GET", "x")
	c.Want("-ERR Can't execute 'client|list'"+confined, "CLIENT", "LIST")
	c.Want("-ERR Can't execute 'multi'"+confined, "MULTI")
	c.Want(`["psubscribe" "a*" :3]`, "PSUBSCRIBE", "a*")
	c.Want(`["ssubscribe" "s" :1]`, "SSUBSCRIBE", "s")

	p.Want(":2", "PUBLISH", "a", "1")
	c.Next(`["message" "a" "1"]`)
	c.Next(`["pmessage" "a*" "a" "1"]`)
	p.Want(":1", "SPUBLISH", "s", "2")
	c.Next(`["smessage" "s" "2"]`)
	p.Want(":0", "PUBLISH", "s", "3")
	p.Want(`["a" "b"]`, "PUBSUB", "CHANNELS")
	p.Want(`["b"]`, "PUBSUB", "CHANNELS", "b*")
	p.Want(`["a" :1 "z" :0]`, "PUBSUB", "NUMSUB", "a", "z")
	p.Want(":1", "PUBSUB", "NUMPAT")
	p.Want(`["s"]`, "PUBSUB", "SHARDCHANNELS")
	p.Want(`["s" :1]`, "PUBSUB", "SHARDNUMSUB", "s")
	p.Want("-ERR unknown subcommand or wrong number of arguments for 'CHANNELS'. Try PUBSUB HELP.", "PUBSUB", "CHANNELS", "a", "b")
	if list := p.Do("CLIENT", "LIST", "TYPE", "pubsub").Str; strings.Count(list, "\n") != 1 || !strings.Contains(list, " flags=P db=0 sub=2 psub=1 ssub=1 ") {
		t.Errorf("CLIENT LIST shows %s", list)
	}
	if info := p.Do("INFO", "stats").Str; !strings.Contains(info, "pubsub_channels:2\r\npubsub_patterns:1\r\npubsubshard_channels:1\r\n") {
		t.Errorf("INFO shows %s", info)
	}

	c.Want(`["unsubscribe" "a" :2]`, "UNSUBSCRIBE")
	c.Next(`["unsubscribe" "b" :1]`)
	c.Want(`["punsubscribe" "z" :1]`, "PUNSUBSCRIBE", "z")
	c.Want(`["punsubscribe" "a*" :0]`, "PUNSUBSCRIBE")
	c.Want("-ERR Can't execute 'get'"+confined, "GET", "x")
	c.Want(`["sunsubscribe" "s" :0]`, "SUNSUBSCRIBE")
	c.Want("nil", "GET", "x")

	c.Want(`["subscribe" "a" :1]`, "SUBSCRIBE", "a")
	c.Want("RESET", "RESET")
	p.Want(":0", "PUBLISH", "a", "4")
	c.Want("PONG", "PING")
	c.Want(`["subscribe" "a" :1]`, "SUBSCRIBE", "a")
	_ = c.Conn.Close()
	servertest.Eventually(t, "the end of a connection ends its subscriptions", func() bool { return p.Do("PUBLISH", "a", "5").Int == 0 })
}

// In RESP3 messages are pushes, and all commands may be used.
func TestSubscriptionsInRESP3(t *testing.T) {
	r := servertest.NewServer(t)
	c, p := r.DialCluster(), r.DialCluster()
	c.Do("HELLO", "3")
	c.Send(servertest.Encode("SUBSCRIBE", "a"))
	if v, err := c.Read(); err != nil || v.Kind != resp.KindPush || servertest.Show(v) != `["subscribe" "a" :1]` {
		t.Errorf("got %s, %v", servertest.Show(v), err)
	}
	c.Want("OK", "SET", "k", "v")
	c.Want("PONG", "PING")
	p.Want(":1", "PUBLISH", "a", "1")
	c.Next(`["message" "a" "1"]`)
	c.Want("OK", "MULTI")
	c.Want("QUEUED", "SUBSCRIBE", "b")
	c.Want("QUEUED", "PUBLISH", "b", "2")
	c.Want(`[["subscribe" "b" :2] :1]`, "EXEC")
	c.Next(`["message" "b" "2"]`)

	// Replies can be turned off, pushes cannot.
	c.Send(servertest.Encode("CLIENT", "REPLY", "OFF"))
	c.Send(servertest.Encode("GET", "k"))
	c.Send(servertest.Encode("SUBSCRIBE", "c"))
	c.Next(`["subscribe" "c" :3]`)
	p.Want(":1", "PUBLISH", "c", "3")
	c.Next(`["message" "c" "3"]`)
}

func TestChannelsNeedTheRight(t *testing.T) {
	r := servertest.NewServer(t)
	admin, c := r.DialCluster(), r.DialCluster()
	admin.Want("OK", "ACL", "SETUSER", "u", "on", "nopass", "+@all", "~*", "resetchannels")
	c.Want("OK", "AUTH", "u", "x")
	const no = "-NOPERM this user has no permissions to access one of the channels used as arguments"
	for _, words := range []string{"SUBSCRIBE c", "PSUBSCRIBE c", "SSUBSCRIBE c", "PUBLISH c 1", "SPUBLISH c 1"} {
		c.Want(no, strings.Fields(words)...)
	}
	c.Want(`["unsubscribe" "c" :0]`, "UNSUBSCRIBE", "c")
	c.Want("OK", "SET", "k", "v")
	admin.Want("OK", "ACL", "SETUSER", "u", "allchannels")
	c.Want(`["subscribe" "c" :1]`, "SUBSCRIBE", "c")
	admin.Want("OK", "ACL", "SETUSER", "u", "resetchannels")
	c.WantEnd()
}

// A subscriber that does not read is cut at the limit. The publisher and other subscribers do not wait for it.
func TestSlowSubscriber(t *testing.T) {
	for name, limits := range map[string]server.PushLimits{
		"hard": {Hard: 1 << 20}, "soft": {Soft: 1 << 20, SoftFor: 10 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			r := servertest.NewServer(t, func(o *server.Options) { o.Settings.PubSubLimits = limits })
			slow, good, p := r.DialCluster(), r.DialCluster(), r.DialCluster()
			slow.Want(`["subscribe" "a" :1]`, "SUBSCRIBE", "a")
			good.Want(`["subscribe" "a" :1]`, "SUBSCRIBE", "a")
			text := strings.Repeat("m", 100_000)
			for n := 0; p.Info("closed_output_buffer_limit") == "0"; n++ {
				if n == 10000 {
					t.Fatal("the slow subscriber was not cut")
				}
				p.Do("PUBLISH", "a", text)
				good.Next(`["message" "a" "` + text + `"]`)
			}
			servertest.Eventually(t, "one subscriber is left", func() bool { return p.Do("PUBSUB", "NUMSUB", "a").Elems[1].Int == 1 })
			if n := p.Info("closed_output_buffer_limit"); n != "1" {
				t.Errorf("%s clients were cut", n)
			}
		})
	}
}

func TestMessagesOverNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 2)
		a, b, c := w.Servers[0], w.Servers[1], w.Servers[2]
		own, whole, third := a.DialCluster(), b.DialForward(), c.DialForward()
		own.Want(`["subscribe" "x" :1]`, "SUBSCRIBE", "x")
		whole.Want(`["subscribe" "x" :1]`, "SUBSCRIBE", "x")
		whole.Want(`["psubscribe" "x*" :2]`, "PSUBSCRIBE", "x*")

		// The cluster port counts the subscribers of its node, the forwarding port those of the ring.
		third.Want(":3", "PUBLISH", "x", "1")
		c.DialCluster().Want(":0", "PUBLISH", "x", "2")
		a.DialCluster().Want(":1", "PUBLISH", "x", "3")
		third.Want(`["x" :2]`, "PUBSUB", "NUMSUB", "x")
		third.Want(`["x"]`, "PUBSUB", "CHANNELS")
		third.Want(":1", "PUBSUB", "NUMPAT")
		c.DialCluster().Want(`["x" :0]`, "PUBSUB", "NUMSUB", "x")
		seen := map[string]int{}
		for range 3 {
			v, err := own.Read()
			if err != nil {
				t.Fatal(err)
			}
			seen[servertest.Show(v)]++
		}
		for n := 1; n <= 3; n++ {
			if seen[fmt.Sprintf(`["message" "x" "%d"]`, n)] != 1 {
				t.Errorf("got %v, want each message once", seen)
			}
		}

		// Shard channels are served by the replicas of their slot.
		homes, other := w.ReplicasOf("s")
		moved := w.Servers[other].DialCluster()
		if got := servertest.Show(moved.Do("SSUBSCRIBE", "s")); !strings.HasPrefix(got, "-MOVED ") {
			t.Errorf("SSUBSCRIBE at a node that is no replica: %s", got)
		}
		if got := servertest.Show(moved.Do("SPUBLISH", "s", "1")); !strings.HasPrefix(got, "-MOVED ") {
			t.Errorf("SPUBLISH at a node that is no replica: %s", got)
		}
		moved.Want(`["ssubscribe" "s" :1]`, "SSUBSCRIBE", "s", "t") // channels of several slots are served anywhere, and stay
		moved.Next(`["ssubscribe" "t" :2]`)
		w.UpdateTopology(2)
		awaitSlotCheck()
		home := w.Servers[homes[0]].DialCluster()
		home.Want(`["ssubscribe" "s" :1]`, "SSUBSCRIBE", "s")
		w.Servers[homes[1]].DialCluster().Want(":0", "SPUBLISH", "s", "1")
		home.Next(`["smessage" "s" "1"]`)
		moved.Next(`["smessage" "s" "1"]`)

		w.Kill(0, 2)
		third.Want(":2", "PUBLISH", "x", "4")
	})
}

// A message that follows a write in a pipeline comes after it.
func TestWriteBeforeMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		c, p := w.Servers[0].DialForward(), w.Servers[1].DialForward()
		c.Do("HELLO", "3")
		c.Do("SUBSCRIBE", "done")
		for i := range 100 {
			key := "k" + strconv.Itoa(i)
			p.Send(append(servertest.Encode("SET", key, "v"), servertest.Encode("PUBLISH", "done", key)...))
			c.Next(`["message" "done" "` + key + `"]`)
			c.Want(`"v"`, "GET", key)
			p.Next("OK")
			p.Next(":1")
		}
	})
}

// When the slot of a shard channel moves to other nodes, its subscribers on the cluster port are told to go there.
func TestShardChannelMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 2)
		homes, other := w.ReplicasOf("s")
		home := w.Servers[homes[0]]
		c, whole := home.DialCluster(), home.DialForward()
		c.Want(`["ssubscribe" "s" :1]`, "SSUBSCRIBE", "s")
		whole.Want(`["ssubscribe" "s" :1]`, "SSUBSCRIBE", "s")
		v := topology.View{Version: 2, Epoch: 2, Self: object.NodeID(homes[0] + 1), Members: w.Topologies[homes[0]].Topology().Members}
		for range w.Ring.Partitions() {
			v.Lists = append(v.Lists, []object.NodeID{object.NodeID(other + 1)})
		}
		w.Topologies[homes[0]].Current.Store(servertest.MustTopology(t, v))
		c.Next(`["sunsubscribe" "s" :0]`)
		p := w.Servers[other].DialForward()
		servertest.Eventually(t, "the other node has heard who has gone", func() bool { return servertest.Show(p.Do("PUBSUB", "SHARDNUMSUB", "s")) == `["s" :1]` })
		p.Want(":1", "SPUBLISH", "s", "1")
		whole.Next(`["smessage" "s" "1"]`)
	})
}

// What is published at another node right after the reply to SUBSCRIBE arrives.
func TestSubscriptionsAreKnownAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 5, 3)
		c, p := w.Servers[0].DialForward(), w.Servers[4].DialForward()
		for i := range 500 {
			name := strconv.Itoa(i)
			c.Do("SUBSCRIBE", name)
			p.Want(":1", "PUBLISH", name, "x")
			c.Next(`["message" "` + name + `" "x"]`)
		}
	})
}

func TestPipelinedSubscriptionsShareARoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const latency, channels = 10 * time.Millisecond, 100
		w := servertest.StartCluster(t, servertest.ClusterOptions{Nodes: 3, Replicas: 3, Latency: latency}).Settled()
		c, commands := w.Servers[0].DialRESP3(w.Servers[0].ForwardAddr), "SUBSCRIBE 0"
		for i := range channels - 1 {
			commands += fmt.Sprint("; SUBSCRIBE ", i+1)
		}
		known := func() bool { return w.Nodes[2].PubSub().Clients(pubsub.Channel, strconv.Itoa(channels-1)) == 1 }
		observer := w.Servers[0].DialForward()
		c.SendAll(commands + "; PUBLISH 0 x")
		synctest.Wait() // no virtual time passes, so no message has reached another node
		if clients := servertest.Show(observer.Do("CLIENT", "LIST")); !strings.Contains(clients, fmt.Sprint(" sub=", channels)) {
			t.Errorf("a subscription has waited for the other nodes: %s", clients)
		}
		c.Next(`["subscribe" "0" :1]`)
		if !known() {
			t.Error("the first reply has come before the other nodes know all subscriptions")
		}
		c.NextReplies(channels - 1)
		if got := c.NextReplies(2); !strings.Contains(got, `["message" "0" "x"]`) {
			t.Errorf("after the subscriptions: %s", got)
		}
	})
}

// Without a living replica, the map names another node as the primary. That node accepts the subscription, and must keep it.
func TestShardChannelStaysAtFallback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 2, 1)
		homes, other := w.ReplicasOf("s")
		w.Kill(homes[0], 2)
		r := w.Servers[other]
		r.DialCluster().Want(`["ssubscribe" "s" :1]`, "SSUBSCRIBE", "s")
		awaitSlotCheck()
		r.DialCluster().Want(":1", "SPUBLISH", "s", "1")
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
			w := servertest.NewCluster(t, 2, 1)
			homes, other := w.ReplicasOf("s")
			home, far := w.Servers[homes[0]], w.Servers[other]
			home.DialCluster().Do("SSUBSCRIBE", "s")
			servertest.Eventually(t, "only the replica knows the subscriber", func() bool {
				for _, n := range w.Nodes {
					n.PubSub().Tick()
				}
				return w.Nodes[other].PubSub().Clients(pubsub.Shard, "s") == 0
			})
			key := "k"
			for at, _ := w.ReplicasOf(key); at[0] != other; at, _ = w.ReplicasOf(key) {
				key += "k"
			}
			far.DialForward().Want(want, strings.Fields(strings.Replace(text, " KEY", " "+key, 1))...)
		}
	})
}

// awaitSlotCheck waits until the servers have compared their shard channels with a new slot map, which they do once a second.
func awaitSlotCheck() { time.Sleep(3 * time.Second) }
