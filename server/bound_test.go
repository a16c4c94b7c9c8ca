package server

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/evict"
	"github.com/rondokv/rondo/engine/testseed"
	"github.com/rondokv/rondo/resp"
)

// bind sets the maxmemory of a server.
func (r *rig) bind(l evict.Limit) { r.configure(func(s *Settings) { s.Memory = l }) }

// Redis's tools compare used_memory with maxmemory.
func TestUsedMemoryFollowsMaxMemory(t *testing.T) {
	r := newRig(t)
	c := r.dialForward()
	c.want("OK", "SET", "a", "b")
	for _, limit := range []int64{1 << 30, 0} {
		r.bind(evict.Limit{Bytes: limit})
		info := c.do("INFO", "memory").Str
		for _, field := range []string{"used_memory", "used_memory_peak", "used_memory_dataset"} {
			if isData := strings.Contains(info, fmt.Sprintf("\n%s:%d\r", field, r.node.DataBytes())); isData != (limit > 0) {
				t.Errorf("with maxmemory %d, %s is the size of the data: %v", limit, field, isData)
			}
		}
	}
}

// The replies are those of redis-server 7.0.
func TestOutOfRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const oom = "-OOM command not allowed when used memory > 'maxmemory'."
		r := newRig(t)
		c := r.dialForward()
		c.want("OK", "SET", "a", "b")
		r.bind(evict.Limit{Bytes: 1, Policy: "noeviction", Samples: 5})
		eventually(t, "the node is full", r.node.Evictor().Full)
		c.want(oom, "SET", "a", "c")
		c.want(oom, "LPUSH", "l", "1")
		c.want(`"b"`, "GET", "a")
		c.want("OK", "MULTI")
		c.want(oom, "SET", "a", "c")
		c.want(oom, "GET", "a")
		c.want("-EXECABORT Transaction discarded because of previous errors.", "EXEC")
		if got := c.do("EVAL", "return redis.call('set', KEYS[1], 1)", "1", "a"); !strings.HasPrefix(got.Str, oom[1:]) {
			t.Errorf("a script: %v", got)
		}
		c.want(":1", "EVAL", "return redis.call('exists', KEYS[1])", "1", "a")
		c.want(":1", "EXPIRE", "a", "100")

		r.bind(evict.Limit{Bytes: 1, Policy: "volatile-lru", Samples: 5})
		eventually(t, "the only key with an expiry is gone", func() bool { return r.node.Evictor().Count() == 1 && !r.node.Evictor().Full() })
		c.want("nil", "GET", "a")
		c.want("OK", "SET", "a", "d")
		eventually(t, "nothing may go", r.node.Evictor().Full)
		c.want(oom, "SET", "a", "e")
		c.want(":1", "DEL", "a")
		eventually(t, "there is room", func() bool { return !r.node.Evictor().Full() })
		c.want("OK", "SET", "a", "f")
	})
}

// A write is refused by the node that it would run on, whichever node was asked.
func TestOutOfRoomElsewhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 2, 1)
		c := w.servers[0].dialForward()
		refused := func() (n int) {
			for i := range 40 {
				if got := c.do("SET", fmt.Sprint("k", i), "v"); strings.HasPrefix(got.Str, "OOM command") {
					n++
				}
			}
			return n
		}
		if n := refused(); n > 0 {
			t.Fatalf("%d writes are refused", n)
		}
		w.servers[1].bind(evict.Limit{Bytes: 1, Policy: "noeviction"})
		eventually(t, "the other node is full", w.servers[1].node.Evictor().Full)
		if n := refused(); n == 0 || n == 40 {
			t.Errorf("%d of 40 writes are refused, one of two nodes is full", n)
		}
	})
}

// Each replica has too much, and no more goes than must: all lose the same keys.
func TestBoundOnARing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		keys := testseed.Size(2000, 800)
		w := newTown(t, 3, 3)
		c := w.servers[0].dialForward()
		for i := range keys {
			c.want("OK", "SET", fmt.Sprint("k", i), "value")
		}
		bound := evict.Limit{Bytes: 1 << 30, Policy: "allkeys-lru", Samples: 5}
		all := func(what string, holds func(*cluster.Node) bool) {
			t.Helper()
			eventually(t, what, func() bool {
				for _, n := range w.nodes {
					if !holds(n) {
						return false
					}
				}
				return true
			})
		}
		for _, s := range w.servers {
			s.bind(bound)
		}
		all("sizes are known", func(n *cluster.Node) bool { return n.DataBytes() > int64(keys)*50 })
		bound.Bytes = w.nodes[0].DataBytes() / 2
		for _, s := range w.servers {
			s.bind(bound)
		}
		all("the data is within the bound", func(n *cluster.Node) bool { return n.DataBytes() <= bound.Bytes && n.Evictor().Count() > 0 })
		left := 0
		for i := range keys {
			if got := c.do("AT", "ALL", "GET", fmt.Sprint("k", i)); got.Str == "value" {
				left++
			}
		}
		if left < keys*45/100 || left > keys*52/100 {
			t.Errorf("%d of %d keys are left, the bound is half of them", left, keys)
		}
		for i, n := range w.nodes {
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
			w := newTown(t, nodes, min(nodes, 3))
			c := w.servers[0].dialForward()
			c.want("OK", "SET", "before", "v")
			c.want("-"+string(resp.ErrNoLFUPolicy), "OBJECT", "FREQ", "before")
			for _, s := range w.servers {
				s.bind(evict.Limit{Policy: "allkeys-lfu"})
			}
			c.want("OK", "SET", "cold", "v")
			c.want("OK", "SET", "hot", "v")
			for range 300 {
				c.do("AT", "ALL", "GET", "hot")
			}
			for i, s := range w.servers {
				c := s.dialForward()
				c.want("nil", "OBJECT", "FREQ", "none")
				c.want(":0", "OBJECT", "FREQ", "before")
				// A counter falls by one when a new minute begins.
				if cold, hot := c.do("OBJECT", "FREQ", "cold").Int, c.do("OBJECT", "FREQ", "hot").Int; cold < 4 || cold > 5 || hot < 6 {
					t.Errorf("node %d of %d: the cold key has %d, the hot key %d", i, nodes, cold, hot)
				}
				if got := c.do("EVAL", "return redis.call('object', 'freq', KEYS[1])", "1", "hot"); got.Int < 5 {
					t.Errorf("node %d of %d: a script gets %v", i, nodes, got)
				}
			}
		}
	})
}
