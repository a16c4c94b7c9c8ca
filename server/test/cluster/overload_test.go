package cluster_test

import (
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/sickness"
	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testseed"
)

// An operation that needs a node with a full queue waits, on the node that the client asked or on the one that it was forwarded to.
// An operation that can do without that node runs.
func TestCrowdedPeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 5, 3)
		homes, other := w.ReplicasOf("k")
		primary := w.Servers[homes[0]].DialForward()
		second := w.Servers[homes[0]].DialForward()
		stranger := w.Servers[other].DialForward()
		stranger.Want("OK", "SET", "k", "v")
		// waits sends commands, and empties the queue of a node when another node has refused them several times.
		waits := func(c *servertest.Client, full, refuser int, commands ...[]byte) {
			t.Helper()
			w.QueueFull[full].Store(true)
			before := w.Nodes[refuser].Overload().Crowded
			c.Send(slices.Concat(commands...))
			servertest.Eventually(t, "the operation is tried again", func() bool { return w.Nodes[refuser].Overload().Crowded >= before+3 })
			second.Want("OK", "AT", "ONE", "SET", "{k}other", "x")
			w.QueueFull[full].Store(false)
		}

		w.QueueFull[homes[1]].Store(true)
		primary.Want("OK", "SET", "k", "v") // two of three replicas are left, a quorum
		stranger.Want("OK", "SET", "k", "v")
		for _, c := range []*servertest.Client{primary, stranger} {
			waits(c, homes[2], homes[0], servertest.Encode("SET", "k", "1"), servertest.Encode("AT", "ONE", "INCR", "k"))
			c.Next("OK")
			c.Next(":2") // it has not overtaken the SET
			waits(c, homes[2], homes[0], servertest.Encode("MULTI"), servertest.Encode("INCR", "k"), servertest.Encode("EXEC"))
			c.Next("OK")
			c.Next("QUEUED")
			c.Next("[:3]")
		}
		waits(primary, homes[2], homes[0], servertest.Encode("GET", "k"))
		primary.Next(`"3"`)
		w.QueueFull[homes[1]].Store(false)
		waits(stranger, homes[0], other, servertest.Encode("INCR", "k"))
		stranger.Next(":4")

		if info := stranger.Do("INFO", "consistency").Str; !strings.Contains(info, "overloaded=0,") || strings.Contains(info, "overloaded=1") {
			t.Errorf("INFO: %s", info)
		}
	})
}

// keyAt returns a key whose primary is this node.
func keyAt(w *servertest.Cluster, node int) string {
	for i := 0; ; i++ {
		key := "p" + strconv.Itoa(i)
		if homes, _ := w.ReplicasOf(key); homes[0] == node {
			return key
		}
	}
}

// A transaction on a key of a full node runs once on the other replicas, whether that node has the home slot or not. If a majority is full,
// the transaction is refused, and leaves its keys free and unchanged.
func TestSpanWithFullDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			full         int
			reply, after string
		}{
			{1, "[:2 :2]", `["2" "2"]`},
			{2, "-" + string(resp.ErrDiskFull), `["1" "1"]`},
		} {
			for _, owners := range [][2]int{{0, 2}, {2, 0}} {
				w := servertest.NewCluster(t, 3, 3)
				client, a, b := w.Servers[1].DialForward(), keyAt(w, owners[0]), keyAt(w, owners[1])
				client.Want("OK", "AT", "LINEAR", "MSET", a, "1", b, "1") // both primaries have a ballot now
				client.Want(`["1" "1"]`, "AT", "ALL", "MGET", a, b)
				for i := range c.full {
					w.WriteErrors[2*i].Store(new(servertest.ErrDiskFull))
				}
				if got := servertest.Show(client.Exec("INCR "+a, "INCR "+b)); got != c.reply {
					t.Errorf("%d full, owners %v: %s", c.full, owners, got)
				}
				w.WriteErrors[2].Store(nil)
				client.Want(c.after, "MGET", a, b)
				servertest.Eventually(t, "the keys are free", func() bool { return servertest.Show(client.Do("AT", "LINEAR", "MGET", a, b)) == c.after })
			}
		}
	})
}

func TestDeletesWaitForDiskSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var short atomic.Bool
		short.Store(true)
		r := servertest.NewServer(t, func(o *server.Options) { o.DelaysDeletes = short.Load })
		c, held := r.DialForward(), r.DialForward()
		c.Want("OK", "SET", "k", "v")
		held.Send(append(servertest.Encode("GET", "k"), servertest.Encode("GETDEL", "k")...))
		held.Next(`"v"`)
		servertest.Eventually(t, "the delete waits", func() bool { return c.Info("blocked_clients") == "1" })
		c.Want(`"v"`, "GET", "k")
		short.Store(false)
		held.Next(`"v"`)
		c.Want("nil", "GET", "k")
	})
}

// A node that is short of memory refuses every command that holds a large key, stores nothing of it, and serves the other commands.
func TestLargeCommandsAreRefusedWithoutMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		value := strings.Repeat("v", 1<<20)
		for _, size := range []struct{ nodes, replicas int }{{1, 1}, {3, 2}}[:testseed.Size(2, 1)] {
			w := servertest.NewCluster(t, size.nodes, size.replicas)
			c := w.Servers[0].DialForward()
			for i := range 17 {
				c.Do("HSET", "{c}hash", strconv.Itoa(i), value)
				c.Do("XADD", "{c}stream", "*", "f", value)
				if i < 9 {
					c.Do("RPUSH", "{c}list", value) // it can be read, but not written again
				}
			}
			c.Do("SETBIT", "{c}bits", "400000000", "1")
			w.NoMemory.Store(true)
			for _, s := range w.Servers {
				c := s.DialForward()
				for _, line := range []string{
					"RENAME {c}hash {c}to", "COPY {c}hash elsewhere", "DUMP {c}hash", "XRANGE {c}stream - +", "XREAD STREAMS {c}stream 0",
					"COPY {c}list {c}to", "RENAME {c}list elsewhere",
					"SORT {c}list ALPHA STORE {c}to", "GET {c}bits", "BITOP NOT {c}to {c}bits",
					"EVAL redis.call('SET',KEYS[1],1)redis.pcall('DUMP',KEYS[2]) 2 {c}to {c}hash",
				} {
					if got := c.Do(strings.Fields(line)...); got.Str != errMemory {
						t.Fatalf("%d nodes: %s: %.200s", size.nodes, line, servertest.Show(got))
					}
				}
				c.Do("MULTI")
				c.Do("SET", "{c}to", "1")
				c.Do("XRANGE", "{c}stream", "-", "+")
				if got := c.Do("EXEC"); !strings.Contains(got.Str, errMemory) {
					t.Fatalf("%d nodes: EXEC: %.200s", size.nodes, servertest.Show(got))
				}
				c.Want(":0", "EXISTS", "{c}to", "elsewhere")
				c.Want(":17", "HLEN", "{c}hash")
			}
			c.Want(":2", "DEL", "{c}hash", "{c}bits")
			w.NoMemory.Store(false)
			c.Want("OK", "RENAME", "{c}list", "{c}to")
			if got := c.Do("XRANGE", "{c}stream", "-", "+"); len(got.Elems) != 17 {
				t.Errorf("%d nodes: XRANGE has %d entries after it was refused", size.nodes, len(got.Elems))
			}
		}
	})
}

func TestPartsOfAReadShareABudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 1, 1)
		c, mget := w.Servers[0].DialForward(), []string{"MGET"}
		w.NoMemory.Store(true)
		for i := range 10 {
			mget = append(mget, strconv.Itoa(i))
			c.Do("SETRANGE", strconv.Itoa(i), "5000000", "x")
		}
		if got := c.Do(mget...); got.Str != errMemory {
			t.Errorf("MGET: %.200s", servertest.Show(got))
		}
	})
}

const errMemory = "OOM the command needs more memory than memory.limit leaves free; nothing was stored. Work on the data in parts, or raise memory.limit"

func TestReadsAvoidASickNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const sick = 3
		w := servertest.StartCluster(t, servertest.ClusterOptions{Nodes: 3, Replicas: 3, Sickness: map[object.NodeID]sickness.State{sick: sickness.DiskSlow}})
		c := w.Servers[0].DialForward()
		keys, values := storeKeys(c, 40)
		var asked atomic.Int64
		count := func(_, to object.NodeID, m peerwire.Message) bool {
			if to == sick && peerwire.IsRequest(m) {
				asked.Add(1)
			}
			return false
		}
		w.Lose.Store(&count)
		read := func() {
			for _, key := range keys[:10] {
				c.Want(":1", "EXISTS", key)
				c.Want(values, withKeys("MGET", keys)...)
			}
			c.Want(":40", "DBSIZE")
			c.Want(`["k7"]`, "KEYS", "k7")
		}
		read()
		if asked.Load() > 0 {
			t.Fatal("reads ask the sick node")
		}
		var own [3]int // cluster clients add up the keys of the nodes in their map
		for _, key := range keys {
			own[w.Topologies[0].Topology().Place(command.Layout(0).Slot(object.KeyRef{Name: []byte(key)})).Primary]++
		}
		for i, r := range w.Servers {
			r.DialCluster().Want(":"+strconv.Itoa(own[i]), "DBSIZE")
		}
		if own[sick-1] != 0 {
			t.Errorf("the slot map gives the sick node %d keys", own[sick-1])
		}
		w.Kill(1, 2)
		read()
	})
}
