package server

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/resp"
)

// overSlots has every command that takes several keys. In a town, the keys a and b are in different partitions, and so are most other pairs.
const overSlots = `
	MSETNX a hello b yellow
	MSETNX c 1 b 2
	MSETEX 2 c 1 d 2 NX EX 1000
	LCS a b
	BITOP XOR c a b
	GET c
	RENAME c e
	RENAME c e
	RENAMENX e a
	COPY a f
	COPY b f
	COPY b f REPLACE
	SADD s1 1 2 3
	SADD s2 2 3 4
	SINTER s1 s2
	SINTERCARD 2 s1 s2
	SUNION s1 none s2
	SDIFF s1 s2
	SUNION s1 a
	SINTERSTORE s3 s1 s2
	SUNIONSTORE s4 s1 s2
	SDIFFSTORE s4 s4 s3
	SMOVE s1 s4 2
	SMEMBERS s4
	ZADD z1 1 x 2 y
	ZADD z2 5 y 6 w
	ZUNION 2 z1 z2 WITHSCORES
	ZINTER 2 z1 z2 WITHSCORES
	ZINTERCARD 2 z1 z2
	ZDIFF 2 z1 z2
	ZUNIONSTORE z3 3 z1 z2 s1
	ZINTERSTORE z4 2 z1 z2 WEIGHTS 2 3
	ZDIFFSTORE z5 2 z3 z4
	ZRANGESTORE z6 z5 1 3
	ZMPOP 2 none z6 MAX COUNT 2
	BZMPOP 0 2 none z4 MIN
	BZPOPMAX none z3 0
	RPUSH l1 1 2 3 4 5 6 7
	LMOVE l1 l2 LEFT RIGHT
	RPOPLPUSH l1 l2
	BLMOVE l1 l2 LEFT LEFT 0
	BRPOPLPUSH l1 l2 0
	BRPOPLPUSH l1 a 0
	BRPOPLPUSH a l1 0
	BRPOPLPUSH none a 0.001
	LMPOP 2 none l2 LEFT COUNT 2
	BLPOP none l2 0
	SORT l1 DESC STORE l3
	LRANGE l3 0 -1
	PFADD h1 x y
	PFADD h2 y z
	PFCOUNT h1 h2
	PFMERGE h3 h1 h2
	PFCOUNT h3
	GEOADD g1 13 38 p 15 37 q
	GEOSEARCHSTORE g2 g1 FROMLONLAT 15 37 BYRADIUS 10 km
	GEORADIUS g1 15 37 500 km STORE g3
	ZRANGE g3 0 -1 WITHSCORES
	XADD x1 1-1 f v
	XADD x2 2-1 f w
	XREAD STREAMS x1 none x2 0 0 0
	XGROUP CREATE x1 g 0
	XREADGROUP GROUP g me STREAMS x1 x2 > >
	XGROUP CREATE x2 g 0
	XREADGROUP GROUP g me BLOCK 0 STREAMS x1 x2 > >
	MOVE f 1
	COPY a b DB 1
	COPY a b DB 1
	RENAME a b c
	ZUNION 2 z1 z2 NONSENSE
	WATCH a b
	WATCH l1
	MULTI
	APPEND a !
	RENAME a c
	MGET a b c
	INCR b
	PING
	BLPOP none l1 0
	DEL b c l1
	EXEC
	WATCH a b
	SET b changed NX
	MULTI
	SET c 1
	EXEC
	WATCH a b
	MULTI
	EXEC
	MULTI
	SET a 1
	SELECT 1
	MGET a b f
	RENAME f a
	SELECT 0
	EXEC
	DBSIZE`

// A cluster answers as a standalone node does, on both ports and at each level.
func TestSlotsDoNotShow(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		mode  string
		level string
		nodes int
	}{{"standalone", "QUORUM", 5}, {"cluster", "QUORUM", 3}, {"standalone", "LINEAR", 5}, {"standalone", "ALL", 3}} {
		runVirtual(t, c.mode+"/"+c.level, func(t *testing.T) {
			r := newTownBy(t, LayoutOf([]uint8{1}), c.nodes, 3).servers[0]
			twin, client := newRig(t).dialCluster(), r.dial(map[string]string{"cluster": r.cluster, "standalone": r.forward}[c.mode])
			client.want("OK", "CONSISTENCY", c.level)
			for line := range strings.Lines(strings.TrimSpace(overSlots)) {
				words := strings.Fields(line)
				client.want(show(twin.do(words...)), words...)
			}
		})
	}
}

// Each reader of all accounts sees the same total, while clients of all nodes move money between random slots.
func TestTransfersOverSlots(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newBusyTown(t, 4, 3)
		accounts := strings.Fields("a b c d e f")
		var moved atomic.Int64
		w.crowd(func(i int, c *client) {
			rnd := rand.New(rand.NewPCG(uint64(i), 0))
			for range 8 {
				at := rnd.Perm(len(accounts))
				if reply := c.exec("DECR "+accounts[at[0]], "INCR "+accounts[at[1]], "INCR moved"); reply.Kind != resp.KindArray {
					t.Errorf("a transfer: %s", show(reply))
					return
				}
				moved.Add(1)
				reply := c.exec("MGET " + strings.Join(accounts, " "))
				if reply.Kind != resp.KindArray {
					t.Errorf("a read: %s", show(reply))
					return
				}
				total := 0
				for _, balance := range reply.Elems[0].Elems {
					n, _ := strconv.Atoi(balance.Str)
					total += n
				}
				if total != 0 {
					t.Errorf("a part of a transfer shows: %s", show(reply))
				}
			}
		})
		w.servers[0].dialCluster().want(fmt.Sprintf(`"%d"`, moved.Load()), "GET", "moved")
	})
}

// The level, the settings, the port and the commands decide whether an operation runs slot by slot.
func TestWhatRunsBySlot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const multi, read = "MULTI|SET a 1|SET b 1|EXEC", "XREAD STREAMS x y 0 0"
		r := newTown(t, 3, 3, linearRules).servers[0]
		for _, c := range []struct {
			level, lines             string
			bySetting, plain, atPort bool
			spans                    int
		}{
			{level: "QUORUM", lines: multi, spans: 1},
			{level: "TWO", lines: multi, spans: 1},
			{level: "ONE", lines: multi},
			{level: "QUORUM/SLOPPY", lines: multi},
			{level: "READ ONE", lines: multi, spans: 1},
			{level: "READ ONE", lines: "MULTI|GET a|GET b|EXEC"},
			{level: "QUORUM", lines: multi, bySetting: true},
			{level: "QUORUM", lines: multi, plain: true},
			{level: "LINEAR", lines: multi, bySetting: true, plain: true, spans: 1},
			{level: "ONE", lines: multi, bySetting: true, atPort: true, spans: 1},
			{level: "ONE", lines: "WATCH a|" + multi, bySetting: true, spans: 1},
			{level: "ONE", lines: "MULTI|SET a 1|RENAME a b|EXEC", bySetting: true, spans: 1},
			{level: "ONE", lines: "MULTI|SET a 1|EVAL return(redis.call('get',KEYS[1])) 1 b|EXEC", bySetting: true, spans: 1},
			{level: "ONE", lines: "MSETNX a 1 b 1", spans: 1},
			{level: "QUORUM", lines: "MULTI|SET a 1|INCR a|EXEC"},
			{level: "QUORUM", lines: read, spans: 1},
			{level: "QUORUM", lines: read, bySetting: true},
			{level: "ALL", lines: "MSET a 1 b 1|MGET a b|EXISTS a b|TOUCH a b|DEL a b|UNLINK a b"},
			{level: "LINEAR", lines: "MSET a 1 b 1|MGET a b|EXISTS a b|TOUCH a b|DEL a b|UNLINK a b", spans: 6},
			{lines: "MSET a 1 linear:b 1", spans: 1},
			{level: "QUORUM", lines: "RPUSH l 1|BLPOP none l 0"},
			{level: "LINEAR", lines: "RPUSH l 1|BLPOP none l 0", spans: 1},
			{level: "QUORUM", lines: "BLMOVE none l LEFT LEFT 0.01"},
		} {
			r.configure(func(s *Settings) { s.MultiBySlot, s.PlainTransactions = c.bySetting, c.plain })
			client := r.dialForward()
			if c.atPort {
				client = r.dialCluster()
			}
			client.want("OK", "CONFIG", "RESETSTAT")
			client.do(strings.Fields("CONSISTENCY " + c.level)...)
			for line := range strings.SplitSeq(c.lines, "|") {
				if reply := client.do(strings.Fields(line)...); reply.IsError() {
					t.Errorf("%+v: %s: %s", c, line, show(reply))
				}
			}
			if got := client.info("spanning_transactions"); got != strconv.Itoa(c.spans) {
				t.Errorf("%+v: %s spanning transactions", c, got)
			}
		}
	})
}

func TestMultiAtTheClusterPort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 5, 3)
		_, other := w.replicasOf("a")
		c := w.servers[other].dialCluster()
		c.wantPrefix("-MOVED", "WATCH", "a")
		if got := show(c.exec("SET a 1", "INCR a")); !strings.HasPrefix(got, "-MOVED ") {
			t.Errorf("a transaction in one slot of other nodes: %s", got)
		}
		if got := show(c.exec("INCR a", "INCR b")); got != "[:1 :1]" {
			t.Errorf("a transaction over several slots: %s", got)
		}
		c.want("OK", "WATCH", "a", "b")
		w.servers[0].dialForward().want(":2", "INCR", "b")
		if got := show(c.exec("INCR a")); got != "nilarray" {
			t.Errorf("after a change of a watched key: %s", got)
		}
		c.want("OK", "RENAME", "a", "b")
	})
}

// A move between two slots waits for its source, at any level.
func TestMoveWaitsOverSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 5, 3)
		r := w.servers[0]
		c := r.dialForward()
		for i, at := range []string{"QUORUM", "LINEAR"} {
			waiter := r.waits(c, "1", "AT", at, "BRPOPLPUSH", "a", "b", "0")
			c.want(":1", "AT", at, "RPUSH", "a", "job")
			waiter.next(`"job"`)
			c.want(":0", "LLEN", "a")
			c.want(fmt.Sprint(":", i+1), "LLEN", "b")
		}
	})
}

func TestLimitsOfTransactions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newTown(t, 3, 3, func(o *Options) { o.Settings.Transactions = TransactionLimits{Keys: 2, Bytes: 4096} }).servers[0]
		c, listener := r.dialForward(), r.dialForward()
		const tooMany = "-ERR the transaction touches more than 2 keys, the limit of transaction-max-keys; nothing was written"
		c.want(tooMany, "MSETNX", "a", "1", "b", "2", "c", "3")
		c.want("-ERR the transaction reads and writes more than 4096 bytes, the limit of transaction-max-bytes; nothing was written",
			"MSETNX", "a", strings.Repeat("x", 5000), "b", "2")
		listener.do("SUBSCRIBE", "news")
		if got := show(c.exec("SET a 1", "SET b 1", "SET c 1", "PUBLISH news early")); got != tooMany {
			t.Errorf("EXEC: %s", got)
		}
		c.want(":0", "EXISTS", "a", "b", "c")
		c.want(":1", "MSETNX", "a", "1", "b", "2")
		c.do("PUBLISH", "news", "late")
		listener.next(`["message" "news" "late"]`)
	})
}

func TestCostOfTransactionsShows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ln := listen(t)
		admin := ln
		r := newTown(t, 3, 3, func(o *Options) { o.Settings.SlowlogSlowerThan, o.Admin, admin = 0, admin, nil }).servers[0]
		c := r.dialForward()
		logged := func(want string) {
			t.Helper()
			if entry := c.do("SLOWLOG", "GET", "1").Elems[0]; len(entry.Elems) != 6 || show(entry.Elems[3]) != want {
				t.Errorf("the slow log has %s, want %s", show(entry), want)
			}
		}
		c.want(":1", "MSETNX", "a", "1", "b", "2", "{b}2", "3")
		logged(`["MSETNX" "a" "1" "b" "2" "{b}2" "3" "... (partitions: 2)"]`)
		c.exec("GET a", "GET b", "GET c")
		logged(`["GET" "c" "... (partitions: 3)"]`)
		c.do("GET", "a")
		logged(`["GET" "a"]`)
		page := fetch(t, "http://"+ln.Addr().String()+"/metrics")
		for _, want := range []string{`_bucket{le="1"} 0`, `_bucket{le="2"} 1`, `_bucket{le="4"} 2`, "_sum 5", "_count 2"} {
			if !strings.Contains(page, "rondo_transaction_partitions"+want+"\n") {
				t.Errorf("/metrics has no rondo_transaction_partitions%s", want)
			}
		}
	})
}

// WAIT, keyspace events and client-side caches take part in a transaction over several slots.
func TestEffectsOfTransactions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 5, 3, func(o *Options) { o.Settings.KeyEvents = "KA" })
		_, other := w.replicasOf("a")
		r, far := w.servers[other], w.servers[(other+1)%5]
		c, listener := r.resp3(r.forward), far.dialForward()
		listener.do("PSUBSCRIBE", "__key*")
		c.want(":1", "AT", "ONE", "MSETNX", "a", "1", "b", "2")
		c.want(":2", "WAIT", "0", "0") // the level was raised
		c.want(":3", "WAIT", "3", "0")
		c.exec("RENAME a c", "DEL b")
		listener.nextEvents("__keyspace@0__:a set", "__keyspace@0__:b set", "__keyspace@0__:a rename_from", "__keyspace@0__:c rename_to", "__keyspace@0__:b del")

		// This node has no replica of a.
		c.want("OK", "CLIENT", "TRACKING", "ON")
		c.want(`""`, "LCS", "a", "z")
		c.want("PONG", "PING")
		far.dialForward().want("OK", "SET", "a", "1")
		c.next(`["invalidate" ["a"]]`)
		far.dialForward().want("OK", "SET", "z", "1")
		c.next(`["invalidate" ["z"]]`)
	})
}

func TestFailuresOfTransactions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		r := w.servers[0]
		c := r.dialForward()
		for i := range w.broken {
			w.broken[i].Store(&errTownFull)
		}
		for _, r := range w.servers {
			r.dialForward().want("-"+string(resp.ErrDiskFull), "MSETNX", "a", "1", "b", "2")
		}
		for i := range w.broken {
			w.broken[i].Store(nil)
		}
		for _, r := range w.servers {
			r.dialForward().wantPrefix(`-ERR the key "linear:b" has a prefix rule`, "MSETNX", "a", "1", "linear:b", "2")
		}
		w.kill(2, 2)
		c.want(":1", "MSETNX", "a", "1", "b", "2")
		w.kill(1, 3)
		const why = "UNAVAILABLE need 2 of 3 replicas, 1 reachable"
		c.want("-"+why, "AT", "ONE", "RENAME", "a", "b")
		r.dialCluster().want("-CLUSTERDOWN "+why, "RENAME", "a", "b")
		if got := show(c.exec("INCR a", "PING", "INCR b")); got != "-"+why {
			t.Errorf("EXEC: %s", got)
		}
		if got := r.dialForward().info("level_write_QUORUM"); !strings.Contains(got, ",unavailable=2,") {
			t.Errorf("%s writes at QUORUM count as unavailable", got)
		}
		c.want(`["1" "2"]`, "AT", "ONE", "MGET", "a", "b")
	})
}

// A transaction whose write is refused publishes nothing, wherever the message stands and however the transaction is divided.
func TestRefusedTransactionPublishesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		r := w.servers[0]
		c, listener := r.dialForward(), r.dialForward()
		listener.do("SUBSCRIBE", "done")
		w.kill(2, 2)
		w.kill(1, 3)
		for _, queue := range [][]string{
			{"SET a 1", "PUBLISH done early"},
			{"PUBLISH done early", "SET a 1"},
			{"EVAL redis.call('publish','done','early') 0", "SET a 1"},
			{"PUBLISH done early", "CLIENT ID", "SET a 1"},
			{"CLIENT ID", "SET a 1", "SET b 1", "PUBLISH done early"},
			{"SET a 1", "CLIENT SETNAME early", "PUBLISH done early"},
		} {
			if got := show(c.exec(queue...)); !strings.Contains(got, "UNAVAILABLE") || !strings.Contains(got, "ERR the command was not run, because another part of the transaction has failed") {
				t.Errorf("%q: %s", queue, got)
			}
		}
		if name := show(c.do("CLIENT", "GETNAME")); strings.Contains(name, "early") {
			t.Errorf("a command after the refused write has set the name %s", name)
		}
		c.exec("PUBLISH done late")
		listener.next(`["message" "done" "late"]`)
	})
}

// A server can be wrong about whether its node is standalone. The operation runs once all the same.
func TestSpansWhileNodesJoinAndLeave(t *testing.T) {
	const story = `
		MSETNX a 1 b 2 -> :1
		WATCH a b -> OK
		MULTI -> OK
		INCR a -> QUEUED
		INCR b -> QUEUED
		EXEC -> [:2 :3]`
	runVirtual(t, "a node has joined", func(t *testing.T) {
		w := newTown(t, 3, 3)
		w.maps[0].now.Store(mustTopology(t, view(1, 1)))
		tellLines(t, w.servers[0].dialCluster(), "", story)
	})
	runVirtual(t, "the others have left", func(t *testing.T) {
		r := newRingRig(t, view(3, 3))
		c := r.dialForward()
		tellLines(t, c, "", story)
		r.node.failMulti(cluster.ErrRingChanging)
		c.want("-UNAVAILABLE nodes are joining and leaving the cluster; nothing was written, try again", "RENAME", "a", "b")
	})
}
