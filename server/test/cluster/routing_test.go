package cluster_test

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/routing/topology"
	"github.com/rondokv/rondo/test/servertest"
)

func TestFailureReplies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStubServer(t, view(3, 3))
		for _, c := range []struct {
			err  error
			want string
		}{
			{unavailable(1, 2, 3), "-UNAVAILABLE need 2 of 3 replicas, 1 reachable"},
			{timedOut(1, 2), "-TIMEOUT unknown, acks 1 of 2"},
			{&quorum.LevelError{Level: 3, Need: 3, Have: 1}, "-ERR THREE needs 3 replicas, the ring has 1"},
			{&request.RemoteError{Text: "MISCONF no room"}, "-MISCONF no room"},
			{&request.RemoteError{Text: "store: no room"}, "-ERR the node that ran the operation refused it: store: no room"},
			{request.ErrTooLarge, "-ERR the rows are too large to be sent to the other replicas; nothing was stored"},
		} {
			key := keyOf(0)
			r.node.fail(key, c.err)
			client := r.DialCluster()
			client.Want(c.want, "SET", key, "v")
			forward := r.DialForward()
			forward.Want(c.want, "SET", key, "v")
			forward.Want("OK", "MULTI")
			forward.Want("QUEUED", "SET", key, "v")
			forward.Want(c.want, "EXEC")
		}
		if n := r.DialForward().Info("level_write_QUORUM"); !strings.Contains(n, ",unavailable=3,") {
			t.Errorf("%s counted as unavailable, want 3", n)
		}
	})
}

// The reply to a split command must be true for all its parts.
func TestScatteredFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStubServer(t, view(3, 3), multiBySlot)
		a, b, c := keyOf(0), keyOf(1), keyOf(2)
		client := r.DialForward()
		mset := []string{"MSET", a, "1", b, "2", c, "3"}
		client.Want("OK", mset...)
		r.node.fail(b, unavailable(1, 2, 3))
		client.Want("-PARTIAL done in 2 of 3 slots; UNAVAILABLE need 2 of 3 replicas, 1 reachable", mset...)
		client.Want("-UNAVAILABLE need 2 of 3 replicas, 1 reachable", "MGET", a, b, c)
		client.Want("-UNAVAILABLE need 2 of 3 replicas, 1 reachable", "EXISTS", a, b, c)
		r.node.fail(c, timedOut(1, 2))
		client.Want("-TIMEOUT unknown, acks 1 of 2, done in 1 of 3 slots", mset...)
		client.Want("-TIMEOUT unknown, acks 1 of 2, done in 0 of 2 slots", "DEL", b, c)
		for _, key := range []string{a, b, c} {
			r.node.fail(key, unavailable(0, 2, 3))
		}
		client.Want("-UNAVAILABLE need 2 of 3 replicas, 0 reachable", mset...)
		client.Want("OK", "MULTI")
		client.Want("QUEUED", "SET", a, "1")
		client.Want("QUEUED", "PING")
		client.Want("QUEUED", "GET", b)
		client.Want("[-UNAVAILABLE need 2 of 3 replicas, 0 reachable PONG -UNAVAILABLE need 2 of 3 replicas, 0 reachable]", "EXEC")
	})
}

// StackExchange.Redis would send a redirected WATCH or condition to another node by itself, and fail the commands of an EXEC that it resends.
func TestTransactionOfStackExchangeIsNotRedirected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, names := newStubServer(t, view(5, 3)).DialAs("SE.Redis-aspnet-DC"), strings.NewReplacer("#", keyOf(1))
		c.WantPipelined("OK; :0; OK; QUEUED; [:1]", names.Replace("WATCH #; EXISTS #; MULTI; INCR #; EXEC"))
		got := c.Pipelined(names.Replace("DEL #; MULTI; INCR #; EXEC"))
		if !strings.HasPrefix(got, "-MOVED") || !strings.Contains(got, "QUEUED; -EXECABORT") {
			t.Errorf("behind a redirected command: %s", got)
		}
	})
}

// While GLIDE's map names a dead node, it sends each command of a batch to a random node. A redirected DEL would run after the
// RPUSH that went to the new primary.
func TestScatteredBatchOfGlideFails(t *testing.T) {
	for before, refused := range map[string]bool{
		"DEL a; RPUSH a 1":                   true,
		"GET a; SET a 1":                     true,
		"SET a 1; SET {a}b 1":                false,
		"GET a; GET a":                       false,
		"SET a 1; MULTI; DEL a; DEL a; EXEC": false,
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newStubServer(t, view(3, 3))
			c := r.DialAs("GlideJS")
			c.Pipelined(before)
			after := view(3, 3, 2)
			after.Version++
			r.ring.Current.Store(servertest.MustTopology(t, after))
			got := c.Pipelined("DEL " + keyOf(1)) // it has moved from node 2 to node 3
			if !strings.HasPrefix(got, "-MOVED") || (got == "-"+resp.ErrOldMap.Error()) != refused {
				t.Errorf("after %s: %s", before, got)
			}
		})
	}
}

func TestMoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStubServer(t, view(5, 3))
		c := r.DialCluster()
		mine, theirs := keyOf(0), keyOf(1) // on nodes 1 2 3 and on nodes 2 3 4
		slot := func(key string) string { return resp.Moved(uint16(command.Slot([]byte(key))), "").Error() }
		moved := "-" + slot(theirs) + "10.0.0.2:7002"
		c.Want("OK", "SET", mine, "v")
		c.Want(moved, "SET", theirs, "v")
		c.Want(moved, "AT", "ONE", "GET", theirs)
		c.Want(moved, "SET", theirs, "v", "bad syntax")
		c.Want(moved, "WATCH", theirs)
		c.Want("OK", "MULTI")
		c.Want("QUEUED", "SET", theirs, "v")
		c.Want(moved, "EXEC")
		f := r.DialForward()
		f.Want("OK", "SET", theirs, "v")
		f.Want(`"v"`, "GET", theirs)
		if n := f.Info("moved_replies"); n != "5" {
			t.Errorf("%s counted as moved, want 5", n)
		}
		// No replica of partition 1 is alive. Clients are sent to its first living fallback; this node serves the partition once it
		// is that fallback.
		v := view(5, 3, 2, 3, 4)
		v.Version = 2
		r.ring.Current.Store(servertest.MustTopology(t, v))
		c.Want("-"+slot(theirs)+"10.0.0.5:7005", "SET", theirs, "v")
		v = view(5, 3, 2, 3, 4, 5)
		v.Version = 3
		r.ring.Current.Store(servertest.MustTopology(t, v))
		r.node.fail(theirs, unavailable(0, 2, 3))
		c.Want("-UNAVAILABLE need 2 of 3 replicas, 0 reachable", "SET", theirs, "v")
	})
}

func TestScopes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewCluster(t, 3, 3).Servers[0]
		all, own := r.DialForward(), r.DialCluster()
		for i := range 90 {
			all.Want("OK", "AT", "ALL", "SET", strconv.Itoa(i), "v")
		}
		all.Want(":90", "DBSIZE")
		if n := own.Do("DBSIZE").Int; n == 0 || n >= 90 {
			t.Errorf("the cluster port counts %d of 90 keys, want only those of its slots", n)
		}
		own.Want("OK", "SELECT", "1") // no cluster client does that
		own.Want("OK", "SELECT", "0")
		own.Want(":90", "DBSIZE")
	})
}

func TestClusterLinks(t *testing.T) {
	r := servertest.NewServer(t, func(o *server.Options) {
		o.Links = func() []server.Link {
			return []server.Link{{Node: 2, Inbound: true, Readable: true, Since: 5, Allocated: 7, Queued: 6}}
		}
	})
	want := `[["direction" "from" "node" "` + topology.ClientNodeID(2) + `" "create-time" :5 "events" "r" "send-buffer-allocated" :7 "send-buffer-used" :6]]`
	r.DialCluster().Want(want, "CLUSTER", "LINKS")
}

func TestNodeWithoutKeyspace(t *testing.T) {
	if _, err := server.New(server.Options{Node: struct{ server.Node }{}}); err == nil || errors.Unwrap(err) != nil {
		t.Errorf("got %v", err)
	}
}

// loseSecondNode lets node 2 fail, and returns the nudge for a key of node 1.
func loseSecondNode(t *testing.T, r *stubServer, key string) string {
	v := view(5, 3, 2)
	v.Version = 2
	r.ring.Current.Store(servertest.MustTopology(t, v))
	return "-" + string(resp.Moved(uint16(command.Slot([]byte(key))), "10.0.0.3:7003"))
}

func TestNudgedConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, key := newStubServer(t, view(5, 3)), keyOf(0)
		dial := func(args ...string) *servertest.Client {
			c := r.DialAs("ioredis")
			c.Do(args...)
			return c
		}
		plain, asked, silent, mixed := dial("PING"), dial("PING"), dial("PING"), dial("PING")
		reader, inMulti, watcher := dial("READONLY"), dial("MULTI"), dial("WATCH", keyOf(5))
		goRedis, jedis, nameless := r.DialAs("go-redis(,go1.26)"), r.DialAs("jedis"), r.DialCluster()
		nameless.Do("PING")
		moved := loseSecondNode(t, r, key)

		plain.Want(moved, "GET", key)
		asked.Do("CLUSTER", "SLOTS")
		for _, c := range []*servertest.Client{asked, reader, watcher, jedis, nameless, dial("PING")} {
			c.Want("nil", "GET", key)
		}
		inMulti.Want("QUEUED", "GET", key)
		inMulti.Want("[nil]", "EXEC")
		for c, first := range map[*servertest.Client]string{mixed: "nil", goRedis: moved} {
			c.Send(slices.Concat(servertest.Encode("GET", key), servertest.Encode("GET", keyOf(5))))
			c.Next(first)
			c.Next("nil")
		}
		silent.Want(moved, "GET", key)
		silent.Send(slices.Concat(servertest.Encode("CLIENT", "REPLY", "SKIP"), servertest.Encode("SET", key, "v")))
		silent.Want("PONG", "PING")
		reader.Want(":1", "EXISTS", key)
		if n := r.DialForward().Info("moved_nudges"); n != "3" {
			t.Errorf("%s nudges counted, want 3", n)
		}
	})
}

func TestNudgedCommandIsServedWhenItReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, key := newStubServer(t, view(5, 3)), keyOf(0)
		resender, other := r.DialAs("node-redis"), r.DialAs("node-redis")
		moved := loseSecondNode(t, r, key)

		resender.Want(moved, "DEL", key)
		other.Want(moved, "DEL", key)
		r.DialCluster().Do("CLUSTER", "SLOTS")
		resender.Want(":0", "DEL", key)
		other.Want(moved, "RPUSH", key, "a")
	})
}

func TestNothingOvertakesARedirectedCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, key, other := newStubServer(t, view(5, 3)), keyOf(0), keyOf(5)
		c := r.DialAs("go-redis")
		moved := loseSecondNode(t, r, key)

		commands := [][]string{
			{"DEL", key}, {"RPUSH", key, "a"}, {"RPUSH", key, "b"}, {"BLPOP", key, "0"}, {"EVAL", "return 1", "1", key},
			{"WATCH", key}, {"SPUBLISH", key, "m"}, {"MSET", key, "v", other, "v"},
		}
		var pipeline []byte
		for _, args := range commands {
			pipeline = append(pipeline, servertest.Encode(args...)...)
		}
		last := servertest.Encode("EXEC")
		c.Send(slices.Concat(pipeline, servertest.Encode("DEL", other), servertest.Encode("MULTI"), servertest.Encode("DEL", key, other), last[:3]))
		for range commands {
			c.Next(moved)
		}
		c.Next("-" + string(resp.Moved(uint16(command.Slot([]byte(other))), "10.0.0.3:7003")))
		c.Next("OK")
		c.Next("QUEUED")
		c.Send(last[3:])
		c.Next(moved)
		c.Want(":0", "EXISTS", key, other)
		c.Want(":0", "EXISTS", other)
	})
}

func TestLocalLevelsGetLocalMap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := view(4, 2)
		for i := range v.Members {
			v.Members[i].DC = []string{"eu", "us"}[i%2]
		}
		r := newStubServer(t, v)
		c := r.DialCluster()
		const remote, local = "10.0.0.2", "10.0.0.3"
		want := func(movedTo string, prefix ...string) {
			t.Helper()
			if got := c.Do(append(prefix, "GET", keyOf(1))...).Str; !strings.HasPrefix(got, "MOVED") || !strings.Contains(got, movedTo) {
				t.Errorf("got %q, want MOVED to %s", got, movedTo)
			}
			if len(prefix) > 0 {
				return
			}
			for _, form := range []string{"SLOTS", "SHARDS", "NODES"} {
				if got := string(c.Do("CLUSTER", form).AppendTo(nil, 2)); strings.Contains(got, remote) != (movedTo == remote) {
					t.Errorf("CLUSTER %s: %q", form, got)
				}
			}
		}
		c.Want("OK", "CONSISTENCY", "LOCAL_QUORUM")
		want(local)
		want(local, "AT", "QUORUM")
		c.Want("OK", "CONSISTENCY", "READ", "LOCAL_ONE", "WRITE", "EACH_QUORUM")
		want(local)
		c.Want("OK", "CONSISTENCY", "QUORUM")
		want(local, "AT", "LOCAL_ONE")
		want(remote)
	})
}

// threeNodes connects to the second node of three. The third has failed.
func threeNodes(t *testing.T) *servertest.Client {
	v := topology.View{Version: 3, Epoch: 7, Self: 2, Members: members(3, 3), Lists: preferenceLists(3, 3)}
	v.Members[2].Host = "node-c.example"
	return newStubServer(t, v).DialCluster()
}

func TestClusterInfo(t *testing.T) {
	info := threeNodes(t).Do("CLUSTER", "INFO").Str
	for _, line := range []string{"cluster_state:ok", "cluster_slots_assigned:16384", "cluster_known_nodes:3", "cluster_size:2", "cluster_current_epoch:7"} {
		if !strings.Contains(info, line+"\r\n") {
			t.Errorf("no %s in %q", line, info)
		}
	}
	// The two failed nodes are all replicas of some slots. The other nodes show this and keep serving.
	holed := newStubServer(t, view(5, 2, 2, 3)).DialCluster()
	if info := holed.Do("CLUSTER", "INFO").Str; !strings.Contains(info, "cluster_state:ok\r\n") || !strings.Contains(info, "slots_ok:12288\r\n") ||
		!strings.Contains(info, "slots_fail:4096\r\n") {
		t.Errorf("slots without a living replica: %q", info)
	}
}

func TestUnknownMember(t *testing.T) {
	c := threeNodes(t)
	c.Want("-ERR Unknown node foo", "CLUSTER", "COUNT-FAILURE-REPORTS", "foo")
	c.WantPrefix(":", "CLUSTER", "COUNT-FAILURE-REPORTS", topology.ClientNodeID(3))
}

// dialAnyReplica connects to the cluster port as a client that is served every key of which the node has a replica.
func dialAnyReplica(r *servertest.Server) *servertest.Client {
	c := r.DialCluster()
	c.Want("OK", "READONLY")
	return c
}
