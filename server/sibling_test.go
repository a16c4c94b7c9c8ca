package server

import (
	"bytes"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/causal"
	"github.com/rondokv/rondo/server/command"
)

// isCart is the rule "conflict: siblings" of all rigs and towns.
func isCart(name []byte) bool { return bytes.HasPrefix(name, []byte("cart:")) }

// Keys in the slot of the key k.
const cart, otherCart, noCart = "cart:{k}", "cart:{k}2", "{k}plain"

// siblings compares the values of a key, and returns its context.
func (c *client) siblings(key, want string) string {
	c.t.Helper()
	v := c.do("GETCTX", key)
	if len(v.Elems) != 2 || show(v.Elems[1]) != want || v.Elems[0].Str == "" {
		c.t.Fatalf("GETCTX %s: got %s, want the values %s", key, show(v), want)
	}
	return v.Elems[0].Str
}

// addSiblings writes values whose writers have seen nothing.
func (c *client) addSiblings(key string, values ...string) {
	c.t.Helper()
	for _, v := range values {
		c.want("OK", "SET", key, v, "CTX", "")
	}
}

func TestSiblingsOnEachPort(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, w := newRig(t), newTown(t, 4, 3)
		homes, other := w.replicasOf(cart)
		primary, stranger := w.servers[homes[0]], w.servers[other]
		for _, at := range []struct {
			name string
			node *rig
			addr string
		}{
			{"standalone, cluster port", r, r.cluster}, {"standalone, plain port", r, r.forward},
			{"primary, cluster port", primary, primary.cluster}, {"no replica, plain port", stranger, stranger.forward},
		} {
			for i, test := range []func(*client){mergeSiblings, expireSiblings, refuseContexts, siblingsInTransactions, moveSiblings, joinSiblings} {
				t.Log(at.name, i) // names the case of a failure
				c := at.node.dial(at.addr)
				c.do("DEL", cart, otherCart, noCart)
				test(c)
			}
		}
		c := stranger.dialCluster()
		c.wantPrefix("-MOVED ", "GETCTX", cart)
		c.wantPrefix("-MOVED ", "SET", cart, "v", "CTX", "")
		c.wantPrefix("-MOVED ", "DELCTX", cart, "")
	})
}

func mergeSiblings(c *client) {
	none := c.siblings(cart, "[]")
	c.want("OK", "SET", cart, "a", "CTX", none)
	first := c.siblings(cart, `["a"]`)
	c.want("OK", "SET", cart, "b", "ctx", first)
	c.want("OK", "SET", cart, "7", "CTX", first)
	both := c.siblings(cart, `["7" "b"]`)
	c.want(`"7"`, "GET", cart)
	c.want(`"int"`, "OBJECT", "ENCODING", cart)
	c.want("string", "TYPE", cart)
	for _, increment := range [][]string{{"INCR", cart}, {"DECR", cart}, {"INCRBY", cart, "2"}, {"DECRBY", otherCart, "2"}} {
		c.wantPrefix("-ERR increments are not allowed", increment...)
	}
	c.addSiblings(cart, "c")
	c.want(":0", "DELCTX", cart, first)
	c.want(":0", "DELCTX", cart, "")
	c.want(":2", "DELCTX", cart, both)
	c.want(":1", "DELCTX", cart, c.siblings(cart, `["c"]`))
	c.want(":0", "EXISTS", cart)

	// An old context does not cover what is written after a deletion.
	c.addSiblings(cart, "d", "e")
	c.want(":0", "DELCTX", cart, both)
	c.want(":2", "APPEND", cart, "!")
	c.do("HELLO", "3")
	c.siblings(cart, `["e!"]`)
}

func expireSiblings(c *client) {
	const later = "99999999999"
	c.want("OK", "SET", cart, "a", "EXAT", later, "CTX", "")
	c.want("OK", "SET", cart, "b", "CTX", "", "KEEPTTL")
	c.want(":"+later, "EXPIRETIME", cart)
	c.addSiblings(cart, "c")
	c.want(":-1", "TTL", cart)
	c.siblings(cart, `["c" "b" "a"]`)
	c.want("OK", "SET", cart, "d", "CTX", "", "PXAT", "1")
	c.siblings(cart, "[]")
}

func refuseContexts(c *client) {
	c.addSiblings(cart, "a", "b")
	good := c.siblings(cart, `["b" "a"]`)
	key := object.KeyRef{Name: []byte(cart)}
	dots, _ := causal.Open(object.Secret{K0: 1, K1: 2}, key, []byte(good))
	bad := []string{
		c.siblings(otherCart, "[]"), good + "A", good + "\n", "nonsense", strings.Repeat("A", causal.MaxText+1),
		string(causal.Seal(object.Secret{K0: 1, K1: 3}, key, dots)),
		string(causal.Seal(object.Secret{K0: 1, K1: 2}, object.KeyRef{DB: 1, Name: key.Name}, dots)),
	}
	for i := range good {
		bad = append(bad, good[:i]+string(good[i]^1)+good[i+1:], good[:max(i, 1)])
	}
	for _, text := range bad {
		c.wantPrefix("-BADCTX ", "SET", cart, "v", "CTX", text, "EX", "100")
		c.wantPrefix("-BADCTX ", "DELCTX", cart, text)
	}
	for _, options := range []string{"CTX", "CTX x NX", "XX CTX x", "CTX x GET", "CTX x IFEQ a", "CTX x CTX x"} {
		c.wantPrefix("-ERR syntax error", append([]string{"SET", cart, "v"}, strings.Fields(options)...)...)
	}
	c.want(":-1", "TTL", cart)
	if after := c.siblings(cart, `["b" "a"]`); after != good {
		c.t.Errorf("the context has changed from %s to %s", good, after)
	}

	c.want("OK", "SET", noCart, "v")
	c.wantPrefix("-ERR this key does not keep siblings", "SET", noCart, "w", "CTX", c.siblings(noCart, `["v"]`))
	c.wantPrefix("-ERR this key does not keep siblings", "DELCTX", noCart, "")
	c.want(":1", "HSET", otherCart, "f", "v")
	c.wantPrefix("-WRONGTYPE", "GETCTX", otherCart)
	c.wantPrefix("-WRONGTYPE", "SET", otherCart, "v", "CTX", "")
	c.wantPrefix("-WRONGTYPE", "DELCTX", otherCart, "")
}

// A context that is made over pending writes covers those writes, and no later ones.
func siblingsInTransactions(c *client) {
	c.want("OK", "MULTI")
	c.want("QUEUED", "SET", cart, "a")
	c.want("QUEUED", "SET", cart, "b", "CTX", "")
	c.want("QUEUED", "GETCTX", cart)
	c.want("QUEUED", "SET", cart, "c", "CTX", "")
	c.want("QUEUED", "DELCTX", cart, "nonsense")
	replies := c.do("EXEC")
	if len(replies.Elems) != 5 || !replies.Elems[4].IsError() {
		c.t.Fatalf("EXEC: %s", show(replies))
	}
	c.want("OK", "SET", cart, "ab", "CTX", replies.Elems[2].Elems[0].Str)
	c.siblings(cart, `["ab" "c"]`)

	seen := c.do("EVAL", `
		redis.call('SET', KEYS[1], 'd', 'CTX', '')
		local read = redis.call('GETCTX', KEYS[1])
		redis.call('SET', KEYS[1], table.concat(read[2], '+'), 'CTX', read[1])
		read = redis.call('GETCTX', KEYS[1])
		redis.call('SET', KEYS[1], 'e', 'CTX', '')
		return read[1]`, "1", cart)
	c.siblings(cart, `["e" "d+ab+c"]`)

	// The removal of an older sibling is a change too.
	c.want("OK", "WATCH", cart)
	c.want(":1", "DELCTX", cart, seen.Str)
	c.want("OK", "MULTI")
	c.want("QUEUED", "DEL", cart)
	c.want("nilarray", "EXEC")
	c.want(`["e"]`, "EVAL_RO", "return redis.call('GETCTX', KEYS[1])[2]", "1", cart)
}

func moveSiblings(c *client) {
	c.addSiblings(cart, "a", "b", "c")
	c.addSiblings(otherCart, "old", "older")
	c.want(":1", "EXPIREAT", cart, "99999999999")
	c.want(":1", "COPY", cart, noCart)
	c.siblings(noCart, `["c"]`)
	c.want("OK", "RENAME", cart, otherCart)
	c.siblings(cart, "[]")
	c.want(`"c"`, "GET", otherCart)
	c.want(":99999999999", "EXPIRETIME", otherCart)
	c.want(":3", "DELCTX", otherCart, c.siblings(otherCart, `["c" "b" "a"]`))
	c.want(":1", "COPY", noCart, cart)
	c.siblings(cart, `["c"]`)
}

// Writes of one key that arrive together run as one operation.
func joinSiblings(c *client) {
	var batch []byte
	var values []string
	for i := range object.MaxSiblings + 1 {
		batch = append(batch, encode("SET", cart, strconv.Itoa(i), "CTX", "")...)
		values = append(values, strconv.Quote(strconv.Itoa(object.MaxSiblings-1-i)))
	}
	c.send(batch)
	for range object.MaxSiblings {
		c.next("OK")
	}
	if v, err := c.read(); err != nil || !strings.HasPrefix(v.Str, "TOOMANYSIBLINGS ") {
		c.t.Errorf("one sibling too many: %s, %v", show(v), err)
	}
	c.want("OK", "SET", cart, "all", "CTX", c.siblings(cart, "["+strings.Join(values[:object.MaxSiblings], " ")+"]"))
	c.siblings(cart, `["all"]`)
}

func TestSiblingsMoveToAnotherDatabase(t *testing.T) {
	r := newRig(t)
	c := r.dialForward()
	c.addSiblings(cart, "a", "b")
	before := c.siblings(cart, `["b" "a"]`)
	c.want(":1", "MOVE", cart, "1")
	c.siblings(cart, "[]")
	c.want("OK", "SELECT", "1")
	c.wantPrefix("-BADCTX ", "DELCTX", cart, before)
	c.siblings(cart, `["b" "a"]`)
}

// A node that reaches no replica keeps the writes as hints.
func TestSiblingsOnAFallbackNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 1)
		homes, other := w.replicasOf(cart)
		c := w.servers[other].dialForward()
		c.addSiblings(cart, "a")
		seen := c.siblings(cart, `["a"]`)
		w.kill(homes[0], 2)
		c.do("CONSISTENCY", "QUORUM/SLOPPY")
		c.want(":0", "DELCTX", cart, seen)
		c.want("OK", "MULTI")
		c.want("QUEUED", "SET", cart, "b", "CTX", "")
		c.want("QUEUED", "DELCTX", cart, seen)
		c.want("QUEUED", "SET", noCart, "v")
		c.want("[OK :0 OK]", "EXEC")
		c.wantPrefix("-BADCTX ", "DELCTX", cart, seen[1:])
		c.wantPrefix("-ERR this key does not keep siblings", "DELCTX", noCart, "")
		c.siblings(cart, `["b"]`)
		w.down[homes[0]].Store(false)
		for i, n := range w.nodes {
			if i != homes[0] {
				n.PeerUp(object.NodeID(homes[0] + 1))
			}
		}
		w.redraw(3)
		eventually(t, "the hints have replaced the value", func() bool { return strings.HasSuffix(show(c.do("AT", "ALL", "GETCTX", cart)), ` ["b"]]`) })
	})
}

func TestSiblingEventsAndTracking(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, func(o *Options) { o.Settings.KeyEvents = "KA" })
		c, s, tracker := r.dialCluster(), r.dialCluster(), r.resp3(r.cluster)
		s.do("PSUBSCRIBE", "__key*")
		tracker.want("OK", "CLIENT", "TRACKING", "ON")
		const forget = `["invalidate" ["` + cart + `"]]`
		tracker.siblings(cart, "[]")
		c.addSiblings(cart, "a")
		tracker.next(forget)
		first := c.siblings(cart, `["a"]`)
		c.want("OK", "SET", cart, "b", "CTX", "", "EX", "100")
		both := tracker.siblings(cart, `["b" "a"]`)
		c.want(":1", "DELCTX", cart, first)
		tracker.next(forget)
		c.want(":0", "DELCTX", cart, first)
		c.want(":1", "DELCTX", cart, both)
		c.want(":0", "DELCTX", cart, both)
		c.want("OK", "SET", cart, "c")
		for _, event := range strings.Fields("set set expire delctx delctx del set") {
			s.nextEvents("__keyspace@0__:" + cart + " " + event)
		}
		if stats := c.do("INFO", "stats").Str; !strings.Contains(stats, "keyspace_hits:2\r") || !strings.Contains(stats, "keyspace_misses:1\r") {
			t.Errorf("GETCTX found the key twice, and missed it once:\n%s", stats)
		}
	})
}

func TestSiblingCommandsAreListed(t *testing.T) {
	r := newRig(t, func(o *Options) { o.Keyspaces = []KeyspaceRule{{Prefix: "cart:", Conflict: "siblings"}} })
	c := r.dialCluster()
	c.want(`["k"]`, "COMMAND", "GETKEYS", "GETCTX", "k")
	c.want(`["k"]`, "COMMAND", "GETKEYS", "DELCTX", "k", "context")
	c.want(`[["k" [RW update]]]`, "COMMAND", "GETKEYSANDFLAGS", "SET", "k", "v", "CTX", "context")
	for words, want := range map[string]string{
		"ACL CAT read": `"getctx"`, "ACL CAT write": `"delctx"`, "COMMAND DOCS set": `"CTX"`, "COMMAND DOCS getctx": "newest first",
		"COMMAND INFO delctx": "@string", "CONSISTENCY": `["prefix" "cart:" "conflict" "siblings"]`,
	} {
		if got := show(c.do(strings.Fields(words)...)); !strings.Contains(got, want) {
			t.Errorf("%s has no %s: %s", words, want, got)
		}
	}
}

// Over maxmemory a client can still read and remove siblings.
func TestSiblingsOverMaxmemory(t *testing.T) {
	table := command.New(command.Limits{Full: func() bool { return true }})
	for words, refused := range map[string]bool{"set k v ctx c": true, "delctx k c": false, "getctx k": false} {
		args := bytes.Fields([]byte(words))
		if op, _ := table[string(args[0])].Parse(args, 0); op == nil || command.OverLimit(op) != refused {
			t.Errorf("%s: parsed as %T", words, op)
		}
	}
}

// A repeated write would leave its first run on the dead node as a sibling, which returns after the client has deleted the key.
func TestSiblingWritesAreNotRepeated(t *testing.T) {
	t.Parallel()
	for _, write := range []string{"SET " + cart + " v", "SETEX " + cart + " 100 v"} {
		runVirtual(t, write, func(t *testing.T) {
			f := newFailover(t, 1)
			f.dies(deaths[1], nil, write)
			f.c.next("-TIMEOUT unknown, acks 0 of 1")
			f.returns()
			f.c.do("CONSISTENCY", "ALL")
			f.c.siblings(cart, `["v"]`)
		})
	}
	runVirtual(t, "MSET is a transaction, and runs exactly once", func(t *testing.T) {
		f := newFailover(t, 1)
		f.dies(deaths[1], nil, "MSET k 1 "+cart+" v")
		f.c.next("OK")
		f.returns()
		f.c.do("CONSISTENCY", "ALL")
		f.c.siblings(cart, `["v"]`)
	})
	runVirtual(t, "DEL", func(t *testing.T) {
		f := newFailover(t, 1)
		f.c.want("OK", "AT", "ALL", "SET", cart, "v")
		f.dies(deaths[2], nil, "DEL "+cart)
		f.c.next(":1")
		f.c.siblings(cart, "[]")
	})
}

// The first run of this DEL shows, and has left a value that its node did not have.
func TestRepeatedDeleteKeepsASibling(t *testing.T) {
	k := object.KeyState{KeepsSiblings: true}
	k.Apply(&object.Change{PutSibling: true, Bytes: []byte("unseen")}, object.Stamp{HLC: 5, Node: 2, Inc: 1})
	k.Apply(&object.Change{DropSiblings: true, HasContext: true, SetExpiry: true}, object.Stamp{HLC: 8, Node: 1, Inc: 1})
	del, _ := command.New(command.DefaultLimits())["del"].Parse(bytes.Fields([]byte("del "+cart)), 0)
	repeat := command.NewRepeat(del, command.FirstRun{After: 7, Primary: 1, First: 8, Last: 8, Reply: resp.Int(1)})
	var m object.Mutation
	if reply := repeat.Eval(&object.Input{}, &object.View{Keys: []object.KeyState{k}}, &m); !reply.IsError() || len(m.Changes) > 0 {
		t.Errorf("the repeat answered %s, and made %d changes", show(reply), len(m.Changes))
	}
}

// The texts are those of a node from before these commands.
func TestSiblingCommandsAtAnOlderPrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRingRig(t, view(3, 3))
		c := r.dialForward()
		for words, why := range map[string]string{"GETCTX k": `no command "getctx" on keys`, "SET k v CTX c": `"ERR syntax error"`} {
			r.node.fail("k", &cluster.RemoteError{Text: "command: a passed operation cannot be read: " + why})
			c.wantPrefix("-ERR the node that serves this key does not know the command", strings.Fields(words)...)
		}
	})
}
