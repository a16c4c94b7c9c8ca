package server

import (
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/keyspace"
)

// Other clients never see a part of an operation on keys in several slots.
func TestSeveralSlotsAtOnce(t *testing.T) {
	r := newRig(t)
	keys := []string{"a", "b", "c", "d", "e", "f"}
	var writers sync.WaitGroup
	for i, addr := range []string{r.cluster, r.forward} {
		c := r.dial(addr)
		writers.Go(func() {
			for n := range 300 {
				v := strconv.Itoa(2*n + i)
				if n%2 == 0 {
					words := []string{"MSET"}
					for _, k := range keys {
						words = append(words, k, v)
					}
					c.want("OK", words...)
					continue
				}
				c.want("OK", "MULTI")
				for _, k := range keys {
					c.want("QUEUED", "SET", k, v)
				}
				c.want("[OK OK OK OK OK OK]", "EXEC")
			}
		})
	}
	done := make(chan struct{})
	go func() { writers.Wait(); close(done) }()
	c := r.dialCluster()
	for more := true; more; {
		select {
		case <-done:
			more = false
		default:
		}
		got := c.do(append([]string{"MGET"}, keys...)...)
		for _, e := range got.Elems {
			if show(e) != show(got.Elems[0]) && !t.Failed() {
				t.Errorf("MGET shows a part of a write: %s", show(got))
			}
		}
	}
}

// A transaction that began while the node was alone must run as one operation. If the node then refuses operations on
// several slots, the transaction is not split, and changes nothing.
func TestJoinDuringTransaction(t *testing.T) {
	const refused = crossSlotReply
	for port, mode := range []string{"cluster", "standalone"} {
		for _, c := range []struct {
			name, before, queued, reply string
			late                        bool // the server does not know of the join yet
		}{
			{name: "several slots", queued: "SET a 1|SET b 1", reply: refused},
			{name: "one command over several slots", queued: "RENAME a b", reply: refused},
			{name: "one slot", queued: "SET a 1|INCR a", reply: "[OK :2]"},
			{name: "watched", before: "WATCH a b", queued: "SET a 1", reply: refused},
			{name: "noticed at the node", queued: "SET a 1|SET b 1", reply: refused, late: true},
			{name: "noticed half way", queued: "SET {b}x 1|DBSIZE|SET a 1|SET b 1", reply: "[OK :1 " + refused + " " + refused + "]", late: true},
		} {
			runVirtual(t, mode+"/"+c.name, func(t *testing.T) {
				r := newRingRig(t, view(1, 1), multiBySlot)
				client := r.dial([]string{r.cluster, r.forward}[port])
				if c.before != "" {
					client.want("OK", strings.Fields(c.before)...)
				}
				client.want("OK", "MULTI")
				for _, words := range strings.Split(c.queued, "|") {
					client.want("QUEUED", strings.Fields(words)...)
				}
				r.node.failMulti(cluster.ErrNoSpans)
				if !c.late {
					v := view(3, 3)
					v.Version = 2
					r.ring.now.Store(mustTopology(t, v))
				}
				client.want(c.reply, "EXEC")
				if c.reply != "[OK :2]" {
					client.want("nil", "AT", "ONE", "GET", "b")
				}
				client.want("-ERR EXEC without MULTI", "EXEC")
			})
		}
	}
}

// The cluster port of a ring of several nodes redirects cluster clients to the owners of their keys. A client that has selected
// another database is no cluster client.
func TestPlainClientOfRing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRingRig(t, view(5, 3), multiBySlot)
		mine, theirs := keyOf(0), keyOf(1)
		c := r.dialCluster()
		moved := func(c *client) {
			t.Helper()
			if got := show(c.do("GET", theirs)); !strings.HasPrefix(got, "-MOVED ") {
				t.Errorf("GET of another node's key: %s", got)
			}
		}
		moved(c)
		c.want("OK", "SELECT", "0")
		moved(c)
		// A Redis Cluster refuses these commands, but they can run slot by slot.
		c.want("OK", "MSET", mine, "1", theirs, "2")
		c.want(`["1" "2"]`, "MGET", mine, theirs)
		c.want(":2", "EXISTS", mine, theirs)
		r.node.failMulti(cluster.ErrNoSpans) // shows that the next commands are not split
		const crossSlot = "-CROSSSLOT Keys in request don't hash to the same slot"
		for _, words := range []string{"RENAME", "MSETNX", "COPY", "WATCH"} {
			args := []string{words, mine, theirs}
			if words == "MSETNX" {
				args = []string{words, mine, "1", theirs, "2"}
			}
			c.want(crossSlot, args...)
		}
		c.want("OK", "MULTI")
		c.want("QUEUED", "MGET", mine, theirs)
		c.want(crossSlot, "EXEC")
		if got := show(c.do("HELLO")); !strings.Contains(got, `"mode" "cluster"`) {
			t.Errorf("HELLO: %s", got)
		}

		c.want("OK", "SELECT", "1")
		c.want("OK", "SET", theirs, "one")
		c.want("OK", "SELECT", "0")
		c.want(`"2"`, "GET", theirs)
		c.want("OK", "MULTI")
		c.want("QUEUED", "SET", theirs, "3")
		c.want("QUEUED", "MGET", mine, theirs)
		c.want(`[OK ["1" "3"]]`, "EXEC")
		c.want(":2", "DBSIZE")
		if got := r.node.scopes; len(got) != 1 || got[0] != keyspace.All {
			t.Errorf("DBSIZE asked for %v", got)
		}
		c.want("RESET", "RESET")
		moved(c)
		// Within a transaction SELECT applies to the commands behind it.
		c.want("OK", "MULTI")
		c.want("QUEUED", "SELECT", "1")
		c.want("QUEUED", "GET", theirs)
		c.want(`[OK "one"]`, "EXEC")
	})
}
