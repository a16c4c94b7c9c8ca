package cluster_test

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/keyspace/conflict"
	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/causal"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
	"github.com/rondokv/rondo/server/routing/topology"
	"github.com/rondokv/rondo/test/servertest"
)

// Keys in the slot of the key k.
const cart, otherCart, noCart = "cart:{k}", "cart:{k}2", "{k}plain"

// siblingsOf compares the values of a key, and returns its context.
func siblingsOf(c *servertest.Client, key, want string) string {
	c.T.Helper()
	v := c.Do("GETCTX", key)
	if len(v.Elems) != 2 || servertest.Show(v.Elems[1]) != want || v.Elems[0].Str == "" {
		c.T.Fatalf("GETCTX %s: got %s, want the values %s", key, servertest.Show(v), want)
	}
	return v.Elems[0].Str
}

// addSiblings writes values whose writers have seen nothing.
func addSiblings(c *servertest.Client, key string, values ...string) {
	c.T.Helper()
	for _, v := range values {
		c.Want("OK", "SET", key, v, "CTX", "")
	}
}

func TestSiblingsOnEachPort(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, w := servertest.NewServer(t), servertest.NewCluster(t, 4, 3)
		homes, other := w.ReplicasOf(cart)
		primary, stranger := w.Servers[homes[0]], w.Servers[other]
		for _, at := range []struct {
			name string
			node *servertest.Server
			addr string
		}{
			{"standalone, cluster port", r, r.ClusterAddr}, {"standalone, plain port", r, r.ForwardAddr},
			{"primary, cluster port", primary, primary.ClusterAddr}, {"no replica, plain port", stranger, stranger.ForwardAddr},
		} {
			for i, test := range []func(*servertest.Client){mergeSiblings, expireSiblings, refuseContexts, siblingsInTransactions, moveSiblings, joinSiblings} {
				t.Log(at.name, i) // names the case of a failure
				c := at.node.Dial(at.addr)
				c.Do("DEL", cart, otherCart, noCart)
				test(c)
			}
		}
		c := stranger.DialCluster()
		c.WantPrefix("-MOVED ", "GETCTX", cart)
		c.WantPrefix("-MOVED ", "SET", cart, "v", "CTX", "")
		c.WantPrefix("-MOVED ", "DELCTX", cart, "")
	})
}

func mergeSiblings(c *servertest.Client) {
	none := siblingsOf(c, cart, "[]")
	c.Want("OK", "SET", cart, "a", "CTX", none)
	first := siblingsOf(c, cart, `["a"]`)
	c.Want("OK", "SET", cart, "b", "ctx", first)
	c.Want("OK", "SET", cart, "7", "CTX", first)
	both := siblingsOf(c, cart, `["7" "b"]`)
	c.Want(`"7"`, "GET", cart)
	c.Want(`"int"`, "OBJECT", "ENCODING", cart)
	c.Want("string", "TYPE", cart)
	for _, increment := range [][]string{{"INCR", cart}, {"DECR", cart}, {"INCRBY", cart, "2"}, {"DECRBY", otherCart, "2"}} {
		c.WantPrefix("-ERR increments are not allowed", increment...)
	}
	addSiblings(c, cart, "c")
	c.Want(":0", "DELCTX", cart, first)
	c.Want(":0", "DELCTX", cart, "")
	c.Want(":2", "DELCTX", cart, both)
	c.Want(":1", "DELCTX", cart, siblingsOf(c, cart, `["c"]`))
	c.Want(":0", "EXISTS", cart)

	// An old context does not cover what is written after a deletion.
	addSiblings(c, cart, "d", "e")
	c.Want(":0", "DELCTX", cart, both)
	c.Want(":2", "APPEND", cart, "!")
	c.Do("HELLO", "3")
	siblingsOf(c, cart, `["e!"]`)
}

func expireSiblings(c *servertest.Client) {
	const later = "99999999999"
	c.Want("OK", "SET", cart, "a", "EXAT", later, "CTX", "")
	c.Want("OK", "SET", cart, "b", "CTX", "", "KEEPTTL")
	c.Want(":"+later, "EXPIRETIME", cart)
	addSiblings(c, cart, "c")
	c.Want(":-1", "TTL", cart)
	siblingsOf(c, cart, `["c" "b" "a"]`)
	c.Want("OK", "SET", cart, "d", "CTX", "", "PXAT", "1")
	siblingsOf(c, cart, "[]")
}

func refuseContexts(c *servertest.Client) {
	addSiblings(c, cart, "a", "b")
	good := siblingsOf(c, cart, `["b" "a"]`)
	key := object.KeyRef{Name: []byte(cart)}
	dots, _ := causal.Open(object.Secret{K0: 1, K1: 2}, key, []byte(good))
	bad := []string{
		siblingsOf(c, otherCart, "[]"), good + "A", good + "\n", "nonsense", strings.Repeat("A", causal.MaxText+1),
		string(causal.Seal(object.Secret{K0: 1, K1: 3}, key, dots)),
		string(causal.Seal(object.Secret{K0: 1, K1: 2}, object.KeyRef{DB: 1, Name: key.Name}, dots)),
	}
	for i := range good {
		bad = append(bad, good[:i]+string(good[i]^1)+good[i+1:], good[:max(i, 1)])
	}
	for _, text := range bad {
		c.WantPrefix("-BADCTX ", "SET", cart, "v", "CTX", text, "EX", "100")
		c.WantPrefix("-BADCTX ", "DELCTX", cart, text)
	}
	for _, options := range []string{"CTX", "CTX x NX", "XX CTX x", "CTX x GET", "CTX x IFEQ a", "CTX x CTX x"} {
		c.WantPrefix("-ERR syntax error", append([]string{"SET", cart, "v"}, strings.Fields(options)...)...)
	}
	c.Want(":-1", "TTL", cart)
	if after := siblingsOf(c, cart, `["b" "a"]`); after != good {
		c.T.Errorf("the context has changed from %s to %s", good, after)
	}

	c.Want("OK", "SET", noCart, "v")
	c.WantPrefix("-ERR this key does not keep siblings", "SET", noCart, "w", "CTX", siblingsOf(c, noCart, `["v"]`))
	c.WantPrefix("-ERR this key does not keep siblings", "DELCTX", noCart, "")
	c.Want(":1", "HSET", otherCart, "f", "v")
	c.WantPrefix("-WRONGTYPE", "GETCTX", otherCart)
	c.WantPrefix("-WRONGTYPE", "SET", otherCart, "v", "CTX", "")
	c.WantPrefix("-WRONGTYPE", "DELCTX", otherCart, "")
}

// A context that is made over pending writes covers those writes, and no later ones.
func siblingsInTransactions(c *servertest.Client) {
	c.Want("OK", "MULTI")
	c.Want("QUEUED", "SET", cart, "a")
	c.Want("QUEUED", "SET", cart, "b", "CTX", "")
	c.Want("QUEUED", "GETCTX", cart)
	c.Want("QUEUED", "SET", cart, "c", "CTX", "")
	c.Want("QUEUED", "DELCTX", cart, "nonsense")
	replies := c.Do("EXEC")
	if len(replies.Elems) != 5 || !replies.Elems[4].IsError() {
		c.T.Fatalf("EXEC: %s", servertest.Show(replies))
	}
	c.Want("OK", "SET", cart, "ab", "CTX", replies.Elems[2].Elems[0].Str)
	siblingsOf(c, cart, `["ab" "c"]`)

	seen := c.Do("EVAL", `
		redis.call('SET', KEYS[1], 'd', 'CTX', '')
		local read = redis.call('GETCTX', KEYS[1])
		redis.call('SET', KEYS[1], table.concat(read[2], '+'), 'CTX', read[1])
		read = redis.call('GETCTX', KEYS[1])
		redis.call('SET', KEYS[1], 'e', 'CTX', '')
		return read[1]`, "1", cart)
	siblingsOf(c, cart, `["e" "d+ab+c"]`)

	// The removal of an older sibling is a change too.
	c.Want("OK", "WATCH", cart)
	c.Want(":1", "DELCTX", cart, seen.Str)
	c.Want("OK", "MULTI")
	c.Want("QUEUED", "DEL", cart)
	c.Want("nilarray", "EXEC")
	c.Want(`["e"]`, "EVAL_RO", "return redis.call('GETCTX', KEYS[1])[2]", "1", cart)
}

func moveSiblings(c *servertest.Client) {
	addSiblings(c, cart, "a", "b", "c")
	addSiblings(c, otherCart, "old", "older")
	c.Want(":1", "EXPIREAT", cart, "99999999999")
	c.Want(":1", "COPY", cart, noCart)
	siblingsOf(c, noCart, `["c" "b" "a"]`)
	c.Want(`"c"`, "GET", noCart)
	c.WantPrefix("-SIBLINGS ", "DUMP", cart)
	c.WantPrefix("-SIBLINGS ", "EVAL", "return redis.call('DUMP', KEYS[1])", "1", noCart)
	c.Want("OK", "RENAME", cart, otherCart)
	siblingsOf(c, cart, "[]")
	c.Want(`"c"`, "GET", otherCart)
	c.Want(":99999999999", "EXPIRETIME", otherCart)
	c.Want(":3", "DELCTX", otherCart, siblingsOf(c, otherCart, `["c" "b" "a"]`))
	c.Want(":1", "COPY", noCart, cart)
	siblingsOf(c, cart, `["c" "b" "a"]`)
	c.Want("OK", "SET", noCart, "d")
	siblingsOf(c, noCart, `["d"]`)
}

// Writes of one key that arrive together run as one operation.
func joinSiblings(c *servertest.Client) {
	var batch []byte
	var values []string
	for i := range object.MaxSiblings + 1 {
		batch = append(batch, servertest.Encode("SET", cart, strconv.Itoa(i), "CTX", "")...)
		values = append(values, strconv.Quote(strconv.Itoa(object.MaxSiblings-1-i)))
	}
	c.Send(batch)
	for range object.MaxSiblings {
		c.Next("OK")
	}
	if v, err := c.Read(); err != nil || !strings.HasPrefix(v.Str, "TOOMANYSIBLINGS ") {
		c.T.Errorf("one sibling too many: %s, %v", servertest.Show(v), err)
	}
	c.Want("OK", "SET", cart, "all", "CTX", siblingsOf(c, cart, "["+strings.Join(values[:object.MaxSiblings], " ")+"]"))
	siblingsOf(c, cart, `["all"]`)
}

func TestSiblingsMoveToAnotherDatabase(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	addSiblings(c, cart, "a", "b")
	before := siblingsOf(c, cart, `["b" "a"]`)
	c.Want(":1", "MOVE", cart, "1")
	siblingsOf(c, cart, "[]")
	c.Want("OK", "SELECT", "1")
	c.WantPrefix("-BADCTX ", "DELCTX", cart, before)
	siblingsOf(c, cart, `["b" "a"]`)
}

// A node that reaches no replica keeps the writes as hints.
func TestSiblingsOnAFallbackNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 1)
		homes, other := w.ReplicasOf(cart)
		c := w.Servers[other].DialForward()
		addSiblings(c, cart, "a")
		seen := siblingsOf(c, cart, `["a"]`)
		w.Kill(homes[0], 2)
		c.Do("CONSISTENCY", "QUORUM/SLOPPY")
		c.Want(":0", "DELCTX", cart, seen)
		c.Want("OK", "MULTI")
		c.Want("QUEUED", "SET", cart, "b", "CTX", "")
		c.Want("QUEUED", "DELCTX", cart, seen)
		c.Want("QUEUED", "SET", noCart, "v")
		c.Want("[OK :0 OK]", "EXEC")
		c.WantPrefix("-BADCTX ", "DELCTX", cart, seen[1:])
		c.WantPrefix("-ERR this key does not keep siblings", "DELCTX", noCart, "")
		siblingsOf(c, cart, `["b"]`)
		w.Down[homes[0]].Store(false)
		for i, n := range w.Nodes {
			if i != homes[0] {
				n.PeerUp(object.NodeID(homes[0] + 1))
			}
		}
		w.UpdateTopology(3)
		servertest.Eventually(t, "the hints have replaced the value", func() bool { return strings.HasSuffix(servertest.Show(c.Do("AT", "ALL", "GETCTX", cart)), ` ["b"]]`) })
	})
}

func TestSiblingEventsAndTracking(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t, func(o *server.Options) { o.Settings.KeyEvents = "KA" })
		c, s, tracker := r.DialCluster(), r.DialCluster(), r.DialRESP3(r.ClusterAddr)
		s.Do("PSUBSCRIBE", "__key*")
		tracker.Want("OK", "CLIENT", "TRACKING", "ON")
		const forget = `["invalidate" ["` + cart + `"]]`
		siblingsOf(tracker, cart, "[]")
		addSiblings(c, cart, "a")
		tracker.Next(forget)
		first := siblingsOf(c, cart, `["a"]`)
		c.Want("OK", "SET", cart, "b", "CTX", "", "EX", "100")
		both := siblingsOf(tracker, cart, `["b" "a"]`)
		c.Want(":1", "DELCTX", cart, first)
		tracker.Next(forget)
		c.Want(":0", "DELCTX", cart, first)
		c.Want(":1", "DELCTX", cart, both)
		c.Want(":0", "DELCTX", cart, both)
		c.Want("OK", "SET", cart, "c")
		for _, event := range strings.Fields("set set expire delctx delctx del set") {
			s.NextEvents("__keyspace@0__:" + cart + " " + event)
		}
		if stats := c.Do("INFO", "stats").Str; !strings.Contains(stats, "keyspace_hits:2\r") || !strings.Contains(stats, "keyspace_misses:1\r") {
			t.Errorf("GETCTX found the key twice, and missed it once:\n%s", stats)
		}
	})
}

func TestSiblingCommandsAreListed(t *testing.T) {
	r := servertest.NewServer(t, func(o *server.Options) { o.Keyspaces = []server.KeyspaceRule{{Prefix: "cart:", Conflict: "siblings"}} })
	c := r.DialCluster()
	c.Want(`["k"]`, "COMMAND", "GETKEYS", "GETCTX", "k")
	c.Want(`["k"]`, "COMMAND", "GETKEYS", "DELCTX", "k", "context")
	c.Want(`[["k" [RW update]]]`, "COMMAND", "GETKEYSANDFLAGS", "SET", "k", "v", "CTX", "context")
	for words, want := range map[string]string{
		"ACL CAT read": `"getctx"`, "ACL CAT write": `"delctx"`, "COMMAND DOCS set": `"CTX"`, "COMMAND DOCS getctx": "newest first",
		"COMMAND INFO delctx": "@string", "CONSISTENCY": `["prefix" "cart:" "conflict" "siblings"]`,
	} {
		if got := servertest.Show(c.Do(strings.Fields(words)...)); !strings.Contains(got, want) {
			t.Errorf("%s has no %s: %s", words, want, got)
		}
	}
}

// Over maxmemory a client can still read and remove siblings.
func TestSiblingsOverMaxmemory(t *testing.T) {
	table := corecmd.NewTable(command.Limits{Full: func() bool { return true }})
	for words, refused := range map[string]bool{"set k v ctx c": true, "delctx k c": false, "getctx k": false} {
		args := bytes.Fields([]byte(words))
		if op, _ := table[string(args[0])].Parse(args, 0); op == nil || command.OverLimit(op) != refused {
			t.Errorf("%s: parsed as %T", words, op)
		}
	}
}

// A plain repeat would leave its first run on the dead node as a sibling. These writes are transactions, and run exactly once.
func TestSiblingWritesAreNotRepeated(t *testing.T) {
	t.Parallel()
	for _, write := range []string{"SET " + cart + " v", "SETEX " + cart + " 100 v"} {
		servertest.RunVirtual(t, write, func(t *testing.T) {
			f := newFailover(t, 1)
			f.dies(deaths[1], nil, write)
			f.c.Next("OK")
			f.returns()
			f.c.Do("CONSISTENCY", "ALL")
			siblingsOf(f.c, cart, `["v"]`)
		})
	}
	servertest.RunVirtual(t, "MSET is a transaction, and runs exactly once", func(t *testing.T) {
		f := newFailover(t, 1)
		f.dies(deaths[1], nil, "MSET k 1 "+cart+" v")
		f.c.Next("OK")
		f.returns()
		f.c.Do("CONSISTENCY", "ALL")
		siblingsOf(f.c, cart, `["v"]`)
	})
	servertest.RunVirtual(t, "DEL", func(t *testing.T) {
		f := newFailover(t, 1)
		f.c.Want("OK", "AT", "ALL", "SET", cart, "v")
		f.dies(deaths[2], nil, "DEL "+cart)
		f.c.Next(":1")
		siblingsOf(f.c, cart, "[]")
	})
}

// Two nodes write the same keys, each while the other is down. The counts and KEYINFO then show what became of the writes.
func TestConflictsAreVisible(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 2, 2)
		values := []string{"first", "the second"}
		for i, value := range values {
			w.Down[i].Store(false)
			w.Kill(1-i, uint64(2+i))
			c := w.Servers[i].DialForward()
			c.Want("OK", "AT", "ONE", "SET", "plain", value)
			c.Want("OK", "AT", "ONE", "SET", "cart:k", value)
			c.Want("OK", "AT", "ONE", "HMSET", "cart:hash", "a", value, "b", value)
		}
		w.Down[0].Store(false)
		w.Nodes[0].PeerUp(2)
		w.Nodes[1].PeerUp(1)
		w.UpdateTopology(4)

		c := w.Servers[0].DialForward()
		servertest.Eventually(t, "the replicas are in sync", func() bool {
			return !slices.ContainsFunc([][]string{{"GET", "plain"}, {"GET", "cart:k"}, {"HGETALL", "cart:hash"}}, func(read []string) bool {
				return c.Do(append([]string{"AT", "ALL"}, read...)...).IsError()
			})
		})
		var fields, plain uint64
		for i, monitor := range w.Conflicts {
			got := monitor.Counts()
			if got[0].Keyspace != "cart:" || got[0].Siblings == 0 || got[1].Keyspace != conflict.NoKeyspace || got[1].Siblings != 0 {
				t.Errorf("node %d counts %v", i, got)
			}
			fields, plain = fields+got[0].Discarded, plain+got[1].Discarded
		}
		if fields < 2 || plain < 1 {
			t.Errorf("%d fields and %d strings were discarded, want at least 2 and 1", fields, plain)
		}

		id := func(i int) string { return topology.ClientNodeID(object.NodeID(i + 1)) }
		for _, r := range entryOf(c.Do("KEYINFO", "plain"), "home_replicas").Elems {
			winner := slices.Index(values, c.Do("GET", "plain").Str)
			if entryOf(r, "value_writer").Str != id(winner) || entryOf(r, "value_writer_address").Str != w.Servers[winner].ClusterAddr || !entryOf(r, "vector_clock").IsNil() {
				t.Errorf("a plain value: %s", servertest.Show(r))
			}
		}
		for _, r := range entryOf(c.Do("KEYINFO", "cart:k"), "home_replicas").Elems {
			siblings, clock := entryOf(r, "sibling_values").Elems, entryOf(r, "vector_clock").Elems
			if entryOf(r, "siblings").Int != 2 || len(siblings) != 2 || len(clock) != 2 || strings.Contains(servertest.Show(r), values[0]) {
				t.Fatalf("siblings: %s", servertest.Show(r))
			}
			for place, s := range siblings {
				i, entry := slices.Index([]string{id(0), id(1)}, entryOf(s, "writer").Str), clock[1-place] // the clock has the oldest actor first
				if i < 0 || entryOf(s, "writer_address").Str != w.Servers[i].ClusterAddr || entryOf(s, "bytes").Int != int64(len(values[i])) ||
					entryOf(s, "dot").Str != entryOf(s, "stamp").Str+":1" || entryOf(entry, "writer").Str != id(i) ||
					entryOf(entry, "actor").Str != entryOf(s, "stamp").Str || entryOf(entry, "writes").Int != 1 {
					t.Errorf("sibling %d of %s", place, servertest.Show(r))
				}
			}
		}
	})
}

// Two replicas that cannot reach each other both run writes, and both are counted afterwards.
func TestHyperLogLogAfterSplit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 2, 2)
		homes, _ := w.ReplicasOf("{k}")
		left, right := w.Servers[homes[0]].DialForward(), w.Servers[homes[1]].DialForward()
		each := func(c *servertest.Client, command string, more ...string) {
			for _, key := range strings.Fields("{k}read {k}add {k}merge {k}rename {k}del {k}set cart:{k}") {
				if v := c.Do(append([]string{"AT", "ONE", command, key}, more...)...); v.IsError() {
					t.Fatal(command, key, v.Str)
				}
			}
		}
		each(left, "PFADD", "before")
		var many []string
		for i := range 3000 {
			many = append(many, strconv.Itoa(i))
		}
		left.Do(append([]string{"PFADD", "{k}whole", "before", "left", "right"}, many...)...)
		all := servertest.Show(left.Do("PFCOUNT", "{k}whole"))

		cut := func(_, _ object.NodeID, _ peerwire.Message) bool { return true }
		w.Lose.Store(&cut)
		side := func(c *servertest.Client, other int, elements ...string) {
			w.HeldDown.Store(uint64(other + 1))
			each(c, "PFADD", elements...)
		}
		side(left, homes[1], append(many, "left")...)
		side(right, homes[0], "right")
		w.HeldDown.Store(0)
		w.Lose.Store(nil)

		values := func(key string) int { return len(left.Do("GETCTX", key).Elems[1].Elems) }
		for _, key := range []string{"{k}read", "cart:{k}"} {
			right.Want(all, "PFCOUNT", key)
			left.Want(all, "PFCOUNT", key, "{k}none")
			left.Want("OK", "RESTORE", "{k}restored", "0", left.Do("DUMP", key).Str, "REPLACE")
			left.Want(all, "PFCOUNT", "{k}restored")
			if n := values(key); n != 2 {
				t.Errorf("%s has %d values, so there was no conflict", key, n)
			}
		}
		left.Want(":0", "PFADD", "{k}add", "left", "right")
		left.Want("OK", "PFMERGE", "{k}merge")
		for _, key := range []string{"{k}add", "{k}merge"} {
			if left.Do("GET", key).Str != left.Do("GET", "{k}whole").Str || values(key) != 1 {
				t.Errorf("GET %s does not return the union", key)
			}
		}
		left.Want("OK", "RENAME", "{k}rename", "{k}renamed")
		right.Want(all, "PFCOUNT", "{k}renamed")
		left.Want(":1", "DEL", "{k}del")
		right.Want(":0", "PFCOUNT", "{k}del")
		left.Want("OK", "SET", "{k}set", "text")
		siblingsOf(right, "{k}set", `["text"]`)
		for _, monitor := range w.Conflicts {
			for _, c := range monitor.Counts() {
				if c.Siblings != 0 {
					t.Errorf("conflicts were counted: %+v", c)
				}
			}
		}
		addSiblings(left, cart, "text", left.Do("GET", "{k}whole").Str)
		left.Want(all, "PFCOUNT", cart) // the newer value wins against a string that is no HyperLogLog
		addSiblings(left, cart, "text")
		left.WantPrefix("-WRONGTYPE", "PFCOUNT", cart)
		left.Want(all, "PFCOUNT", "{k}whole", "elsewhere")
	})
}
