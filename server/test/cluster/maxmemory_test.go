package cluster_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/keyspace/evict"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testseed"
)

const (
	oomReply     = "-" + string(resp.ErrOOM)
	oomExecReply = "-" + string(command.ErrTransactionOOM)
)

// exceedLimit puts a node that holds keys over maxmemory.
func exceedLimit(r *servertest.Server) {
	r.T.Helper()
	r.SetMaxMemory(evict.Limit{Bytes: 1, Policy: "noeviction"})
	servertest.Eventually(r.T, "the node is full", r.Node.Evictor().Full)
}

// The replies are those of redis-server 7.0.
func TestScriptsOverMaxmemory(t *testing.T) {
	const move = "return redis.call('rpush', KEYS[2], redis.call('lpop', KEYS[1]))"
	const set = "return redis.call('set', KEYS[2]..'s', 1)"
	servertest.StandaloneAndForwarded(t, func(c *servertest.Client, primary *servertest.Server, tag string) {
		from, to := tag+"from", tag+"to"
		c.Do("RPUSH", from, "1", "2", "3")
		c.Want(`"lib"`, "FUNCTION", "LOAD", `#!lua name=lib
			local function set(keys) return redis.call('set', keys[1], 1) end
			redis.register_function('plain', set)
			redis.register_function{function_name='allowed', callback=set, flags={'allow-oom'}}
			redis.register_function{function_name='reads', callback=function() return 1 end, flags={'no-writes'}}`)
		exceedLimit(primary)
		for _, tc := range []struct{ script, want string }{
			{move, ":1"},
			{set, oomReply + " script:"},
			{"redis.call('llen', KEYS[1]) " + set, oomReply + " script:"},
			{"redis.pcall('incr', KEYS[2]..'n') " + set, oomReply + " script:"},
			{"redis.call('del', KEYS[1]..'none') " + set, "OK"},
			{"#!lua\n" + move, oomReply},
			{"#!lua\nreturn 1", oomReply},
			{"#!lua flags=no-writes\nreturn redis.call('llen', KEYS[1])", ":2"},
			{"#!lua flags=allow-oom\n" + set, "OK"},
		} {
			c.WantPrefix(tc.want, "EVAL", tc.script, "2", from, to)
		}
		c.Want(`["2" "3"]`, "LRANGE", from, "0", "-1")
		c.Want(`["1"]`, "LRANGE", to, "0", "-1")
		c.Want(oomReply, "FCALL", "plain", "1", tag)
		c.Want("OK", "FCALL", "allowed", "1", tag)
		c.Want(":1", "FCALL", "reads", "1", tag)
		direct := primary.DialForward()
		direct.Want(oomReply, "FUNCTION", "LOAD", "any")
		direct.Want(oomReply, "FUNCTION", "RESTORE", "any")
	})
}

// A node gets full between the last queued command and EXEC. The transaction is refused whole, or runs whole.
func TestTransactionsOverMaxmemory(t *testing.T) {
	servertest.StandaloneAndForwarded(t, func(c *servertest.Client, primary *servertest.Server, tag string) {
		del, set := []string{"DEL", tag}, []string{"SET", tag, "new"}
		script := []string{"EVAL", "return redis.call('set', KEYS[1], 'new')", "1", tag}
		undeclared := []string{"EVAL", "return redis.call('set', ARGV[1], 'new')", "0", tag}
		for _, tc := range []struct {
			queue       [][]string
			want, value string
		}{
			{[][]string{del, set}, oomExecReply, `"old"`},
			{[][]string{del, script, set}, oomExecReply, `"old"`},
			{[][]string{script, del}, oomExecReply, `"old"`},
			{[][]string{undeclared, del}, oomExecReply, `"old"`},
			{[][]string{del, script}, "[:1 OK]", `"new"`},
			{[][]string{del, undeclared}, "[:1 OK]", `"new"`},
			{[][]string{del, {"DBSIZE"}, script}, "[:1 :1 OK]", `"new"`},
			{[][]string{del}, "[:1]", "nil"},
		} {
			primary.SetMaxMemory(evict.Limit{})
			servertest.Eventually(c.T, "the node is not full", func() bool { return !primary.Node.Evictor().Full() })
			c.Want("OK", "MSET", tag, "old", tag+"other", "x")
			c.Queue(tc.queue...)
			exceedLimit(primary)
			c.Want(tc.want, "EXEC")
			c.Want(tc.value, "GET", tag)
		}
	})
}

// Writes of one key in a pipeline may run as one operation, but each is refused or not by itself.
func TestPipelineOverMaxmemory(t *testing.T) {
	servertest.StandaloneAndForwarded(t, func(c *servertest.Client, primary *servertest.Server, tag string) {
		c.Do("RPUSH", tag, "1", "2")
		exceedLimit(primary)
		c.Send(append(servertest.Encode("LPOP", tag), servertest.Encode("RPUSH", tag, "3")...))
		c.Next(`"1"`)
		c.Next(oomReply)
	})
}

// The client's node decides for a spanning transaction.
func TestSpanOverMaxmemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 2, 1)
		c := w.Servers[0].DialForward()
		here, there := w.TagAt(0), w.TagAt(1)
		c.Want("OK", "MSET", here, "old", there, "old")
		c.Queue([]string{"DEL", here}, []string{"SET", there, "new"})
		exceedLimit(w.Servers[0])
		c.Want(oomExecReply, "EXEC")
		c.Want(oomReply, "COPY", here, there, "REPLACE")
		c.Want(`["old" "old"]`, "MGET", here, there)
		c.Want("OK", "RENAME", here, there) // it needs no memory
	})
}

// If a transaction runs slot by slot, the node of its first write decides for all.
func TestSlotsOverMaxmemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 2, 1, multiBySlot)
		c := w.Servers[0].DialForward()
		free, full := w.TagAt(0), w.TagAt(1)
		c.Want("OK", "MSET", free, "old", full, "old")
		exceedLimit(w.Servers[1])

		c.Queue([]string{"GET", free}, []string{"SET", full, "new"})
		c.Want(oomExecReply, "EXEC")
		c.Queue([]string{"SET", full, "new"}, []string{"DEL", free})
		c.Want(oomExecReply, "EXEC")
		c.Want(`["old" "old"]`, "MGET", free, full)

		c.Queue([]string{"DEL", free}, []string{"SET", full, "new"})
		c.Want("[:1 OK]", "EXEC")
		c.Want(`[nil "new"]`, "MGET", free, full)
	})
}

// Redis's tools compare used_memory with maxmemory.
func TestUsedMemoryFollowsMaxMemory(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	c.Want("OK", "SET", "a", "b")
	for _, limit := range []int64{1 << 30, 0} {
		r.SetMaxMemory(evict.Limit{Bytes: limit})
		info := c.Do("INFO", "memory").Str
		for _, field := range []string{"used_memory", "used_memory_peak", "used_memory_dataset"} {
			if isData := strings.Contains(info, fmt.Sprintf("\n%s:%d\r", field, r.Node.DataBytes())); isData != (limit > 0) {
				t.Errorf("with maxmemory %d, %s is the size of the data: %v", limit, field, isData)
			}
		}
	}
}

// The replies are those of redis-server 7.0.
func TestOutOfRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const oom = "-OOM command not allowed when used memory > 'maxmemory'."
		r := servertest.NewServer(t)
		c := r.DialForward()
		c.Want("OK", "SET", "a", "b")
		r.SetMaxMemory(evict.Limit{Bytes: 1, Policy: "noeviction", Samples: 5})
		servertest.Eventually(t, "the node is full", r.Node.Evictor().Full)
		c.Want(oom, "SET", "a", "c")
		c.Want(oom, "LPUSH", "l", "1")
		c.Want(`"b"`, "GET", "a")
		c.Want("OK", "MULTI")
		c.Want(oom, "SET", "a", "c")
		c.Want(oom, "GET", "a")
		c.Want("-EXECABORT Transaction discarded because of previous errors.", "EXEC")
		if got := c.Do("EVAL", "return redis.call('set', KEYS[1], 1)", "1", "a"); !strings.HasPrefix(got.Str, oom[1:]) {
			t.Errorf("a script: %v", got)
		}
		c.Want(":1", "EVAL", "return redis.call('exists', KEYS[1])", "1", "a")
		c.Want(":1", "EXPIRE", "a", "100")

		r.SetMaxMemory(evict.Limit{Bytes: 1, Policy: "volatile-lru", Samples: 5})
		servertest.Eventually(t, "the only key with an expiry is gone", func() bool { return r.Node.Evictor().Count() == 1 && !r.Node.Evictor().Full() })
		c.Want("nil", "GET", "a")
		c.Want("OK", "SET", "a", "d")
		servertest.Eventually(t, "nothing may go", r.Node.Evictor().Full)
		c.Want(oom, "SET", "a", "e")
		c.Want(":1", "DEL", "a")
		servertest.Eventually(t, "there is room", func() bool { return !r.Node.Evictor().Full() })
		c.Want("OK", "SET", "a", "f")
	})
}

// A write is refused by the node that it would run on, whichever node was asked.
func TestOutOfRoomElsewhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 2, 1)
		c := w.Servers[0].DialForward()
		refused := func() (n int) {
			for i := range 40 {
				if got := c.Do("SET", fmt.Sprint("k", i), "v"); strings.HasPrefix(got.Str, "OOM command") {
					n++
				}
			}
			return n
		}
		if n := refused(); n > 0 {
			t.Fatalf("%d writes are refused", n)
		}
		w.Servers[1].SetMaxMemory(evict.Limit{Bytes: 1, Policy: "noeviction"})
		servertest.Eventually(t, "the other node is full", w.Servers[1].Node.Evictor().Full)
		if n := refused(); n == 0 || n == 40 {
			t.Errorf("%d of 40 writes are refused, one of two nodes is full", n)
		}
	})
}

// Each replica has too much, and no more goes than must: all lose the same keys.
func TestBoundOnARing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		keys := testseed.Size(2000, 800)
		w := servertest.NewCluster(t, 3, 3)
		c := w.Servers[0].DialForward()
		for i := range keys {
			c.Want("OK", "SET", fmt.Sprint("k", i), "value")
		}
		bound := evict.Limit{Bytes: 1 << 30, Policy: "allkeys-lru", Samples: 5}
		all := func(what string, holds func(*cluster.Node) bool) {
			t.Helper()
			servertest.Eventually(t, what, func() bool {
				for _, n := range w.Nodes {
					if !holds(n) {
						return false
					}
				}
				return true
			})
		}
		for _, s := range w.Servers {
			s.SetMaxMemory(bound)
		}
		all("sizes are known", func(n *cluster.Node) bool { return n.DataBytes() > int64(keys)*50 })
		bound.Bytes = w.Nodes[0].DataBytes() / 2
		for _, s := range w.Servers {
			s.SetMaxMemory(bound)
		}
		all("the data is within the bound", func(n *cluster.Node) bool { return n.DataBytes() <= bound.Bytes && n.Evictor().Count() > 0 })
		left := 0
		for i := range keys {
			if got := c.Do("AT", "ALL", "GET", fmt.Sprint("k", i)); got.Str == "value" {
				left++
			}
		}
		const overshoot = 100 // keys, in both forms: the three primaries evict at once
		if left < keys/2-overshoot || left > keys*52/100 {
			t.Errorf("%d of %d keys are left, the bound is half of them", left, keys)
		}
		for i, n := range w.Nodes {
			if info := n.Keyspace().Databases()[0]; info.Keys != int64(left) {
				t.Errorf("node %d has %d keys, a read of all replicas finds %d", i+1, info.Keys, left)
			}
		}
	})
}

// With an LFU policy every node answers OBJECT FREQ alike, with or without a limit, and asking is no use of the key.
func TestObjectFreq(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, nodes := range []int{1, 4} {
			w := servertest.NewCluster(t, nodes, min(nodes, 3))
			c := w.Servers[0].DialForward()
			c.Want("OK", "SET", "before", "v")
			c.Want("-"+string(resp.ErrNoLFUPolicy), "OBJECT", "FREQ", "before")
			for _, s := range w.Servers {
				s.SetMaxMemory(evict.Limit{Policy: "allkeys-lfu"})
			}
			c.Want("OK", "SET", "cold", "v")
			c.Want("OK", "SET", "hot", "v")
			for range 300 {
				c.Do("AT", "ALL", "GET", "hot")
			}
			for i, s := range w.Servers {
				c := s.DialForward()
				c.Want("nil", "OBJECT", "FREQ", "none")
				c.Want(":0", "OBJECT", "FREQ", "before")
				// A counter falls by one when a new minute begins.
				if cold, hot := c.Do("OBJECT", "FREQ", "cold").Int, c.Do("OBJECT", "FREQ", "hot").Int; cold < 4 || cold > 5 || hot < 6 {
					t.Errorf("node %d of %d: the cold key has %d, the hot key %d", i, nodes, cold, hot)
				}
				if got := c.Do("EVAL", "return redis.call('object', 'freq', KEYS[1])", "1", "hot"); got.Int < 5 {
					t.Errorf("node %d of %d: a script gets %v", i, nodes, got)
				}
			}
		}
	})
}
