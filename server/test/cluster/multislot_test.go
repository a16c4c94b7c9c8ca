package cluster_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/cluster/quorum"
	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
)

// overSlots has every command that takes several keys. In a cluster, the keys a and b are in different partitions, and so are most other pairs.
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
		servertest.RunVirtual(t, c.mode+"/"+c.level, func(t *testing.T) {
			r := servertest.NewClusterWithLayout(t, server.LayoutOf([]uint8{1}), c.nodes, 3).Servers[0]
			twin, client := servertest.NewServer(t).DialCluster(), r.DialForward()
			if c.mode == "cluster" {
				client = dialAnyReplica(r)
			}
			client.Want("OK", "CONSISTENCY", c.level)
			for line := range strings.Lines(strings.TrimSpace(overSlots)) {
				words := strings.Fields(line)
				client.Want(servertest.Show(twin.Do(words...)), words...)
			}
		})
	}
}

// Each reader of all accounts sees the same total, while clients of all nodes move money between random slots.
func TestTransfersOverSlots(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewBusyCluster(t, 4, 3)
		accounts := strings.Fields("a b c d e f")
		var moved atomic.Int64
		crowd(w, func(i int, c *servertest.Client) {
			rnd := rand.New(rand.NewPCG(uint64(i), 0))
			for range 8 {
				at := rnd.Perm(len(accounts))
				if reply := c.Exec("DECR "+accounts[at[0]], "INCR "+accounts[at[1]], "INCR moved"); reply.Kind != resp.KindArray {
					t.Errorf("a transfer: %s", servertest.Show(reply))
					return
				}
				moved.Add(1)
				reply := c.Exec("MGET " + strings.Join(accounts, " "))
				if reply.Kind != resp.KindArray {
					t.Errorf("a read: %s", servertest.Show(reply))
					return
				}
				total := 0
				for _, balance := range reply.Elems[0].Elems {
					n, _ := strconv.Atoi(balance.Str)
					total += n
				}
				if total != 0 {
					t.Errorf("a part of a transfer shows: %s", servertest.Show(reply))
				}
			}
		})
		w.Servers[0].DialCluster().Want(fmt.Sprintf(`"%d"`, moved.Load()), "GET", "moved")
	})
}

// The level, the settings, the port and the commands decide whether an operation runs slot by slot.
func TestWhatRunsBySlot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const multi, read = "MULTI|SET a 1|SET b 1|EXEC", "XREAD STREAMS x y 0 0"
		const writes, reads = "MSET a 1 b 1|DEL a b|UNLINK a b", "MGET a b|EXISTS a b|TOUCH a b"
		r := servertest.NewCluster(t, 3, 3, linearRules).Servers[0]
		for _, c := range []struct {
			level, lines      string
			bySetting, atPort bool
			spans             int
		}{
			{level: "QUORUM", lines: multi, spans: 1},
			{level: "TWO", lines: multi, spans: 1},
			{level: "ONE", lines: multi},
			{level: "QUORUM/SLOPPY", lines: multi},
			{level: "READ ONE", lines: multi, spans: 1},
			{level: "READ ONE", lines: "MULTI|GET a|GET b|EXEC"},
			{level: "QUORUM", lines: multi, bySetting: true},
			{level: "LINEAR", lines: multi, bySetting: true, spans: 1},
			{level: "ONE", lines: multi, bySetting: true, atPort: true, spans: 1},
			{level: "ONE", lines: "WATCH a|" + multi, bySetting: true, spans: 1},
			{level: "ONE", lines: "MULTI|SET a 1|RENAME a b|EXEC", bySetting: true, spans: 1},
			{level: "ONE", lines: "MULTI|SET a 1|EVAL return(redis.call('get',KEYS[1])) 1 b|EXEC", bySetting: true, spans: 1},
			{level: "ONE", lines: "MSETNX a 1 b 1", spans: 1},
			{level: "QUORUM", lines: "MULTI|SET a 1|INCR a|EXEC"},
			{level: "QUORUM", lines: read, spans: 1},
			{level: "QUORUM", lines: read, bySetting: true},
			{level: "QUORUM", lines: writes, spans: 3},
			{level: "QUORUM", lines: writes, bySetting: true},
			{level: "QUORUM/SLOPPY", lines: writes},
			{level: "ONE", lines: writes},
			{level: "ALL", lines: writes + "|" + reads, spans: 3}, // the reads are snapshots
			{level: "ALL", lines: writes + "|" + reads, bySetting: true},
			{level: "LINEAR", lines: writes + "|" + reads, spans: 6},
			{level: "LINEAR", lines: writes + "|" + reads, bySetting: true, spans: 6},
			{lines: "MSET a 1 linear:b 1", spans: 1},
			{level: "QUORUM", lines: "RPUSH l 1|BLPOP none l 0", spans: 1},
			{level: "QUORUM", lines: "RPUSH l 1|BLPOP l none 0"},
			{level: "QUORUM", lines: "RPUSH l 1|BLPOP none l 0", bySetting: true},
			{level: "ONE", lines: "RPUSH l 1|BLPOP none l 0"},
			{level: "LINEAR", lines: "RPUSH l 1|BLPOP none l 0", spans: 1},
			{level: "QUORUM", lines: "BLMOVE none l LEFT LEFT 0.01"},
		} {
			r.Configure(func(s *server.Settings) { s.MultiBySlot = c.bySetting })
			client := r.DialForward()
			if c.atPort {
				client = r.DialCluster()
			}
			client.Want("OK", "CONFIG", "RESETSTAT")
			client.Do(strings.Fields("CONSISTENCY " + c.level)...)
			for line := range strings.SplitSeq(c.lines, "|") {
				if reply := client.Do(strings.Fields(line)...); reply.IsError() {
					t.Errorf("%+v: %s: %s", c, line, servertest.Show(reply))
				}
			}
			if got := client.Info("spanning_transactions"); got != strconv.Itoa(c.spans) {
				t.Errorf("%+v: %s spanning transactions", c, got)
			}
		}
	})
}

func TestMultiAtTheClusterPort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 5, 3)
		_, other := w.ReplicasOf("a")
		c := w.Servers[other].DialCluster()
		c.WantPrefix("-MOVED", "WATCH", "a")
		if got := servertest.Show(c.Exec("SET a 1", "INCR a")); !strings.HasPrefix(got, "-MOVED ") {
			t.Errorf("a transaction in one slot of other nodes: %s", got)
		}
		if got := servertest.Show(c.Exec("INCR a", "INCR b")); got != "[:1 :1]" {
			t.Errorf("a transaction over several slots: %s", got)
		}
		c.Want("OK", "WATCH", "a", "b")
		w.Servers[0].DialForward().Want(":2", "INCR", "b")
		if got := servertest.Show(c.Exec("INCR a")); got != "nilarray" {
			t.Errorf("after a change of a watched key: %s", got)
		}
		c.Want("OK", "RENAME", "a", "b")
	})
}

// A move between two slots waits for its source, at any level.
func TestMoveWaitsOverSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 5, 3)
		r := w.Servers[0]
		c := r.DialForward()
		for i, at := range []string{"QUORUM", "LINEAR"} {
			waiter := r.DialBlocked(c, "1", "AT", at, "BRPOPLPUSH", "a", "b", "0")
			c.Want(":1", "AT", at, "RPUSH", "a", "job")
			waiter.Next(`"job"`)
			c.Want(":0", "LLEN", "a")
			c.Want(fmt.Sprint(":", i+1), "LLEN", "b")
		}
	})
}

func TestLimitsOfTransactions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewCluster(t, 3, 3, func(o *server.Options) { o.Settings.Transactions = span.Limits{Keys: 2, Bytes: 4096} }).Servers[0]
		c, listener := r.DialForward(), r.DialForward()
		const tooMany = "-ERR the transaction touches more than 2 keys, the limit of transaction-max-keys; nothing was written"
		c.Want(tooMany, "MSETNX", "a", "1", "b", "2", "c", "3")
		c.Want("-ERR the transaction reads and writes more than 4096 bytes, the limit of transaction-max-bytes; nothing was written",
			"MSETNX", "a", strings.Repeat("x", 5000), "b", "2")
		listener.Do("SUBSCRIBE", "news")
		if got := servertest.Show(c.Exec("SET a 1", "SET b 1", "SET c 1", "PUBLISH news early")); got != tooMany {
			t.Errorf("EXEC: %s", got)
		}
		c.Want(":0", "EXISTS", "a", "b", "c")
		c.Want(":1", "MSETNX", "a", "1", "b", "2")
		c.Do("PUBLISH", "news", "late")
		listener.Next(`["message" "news" "late"]`)
	})
}

func TestCostOfTransactionsShows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ln := servertest.Listen(t)
		admin := ln
		r := servertest.NewCluster(t, 3, 3, func(o *server.Options) { o.Settings.SlowlogSlowerThan, o.Admin, admin = 0, admin, nil }).Servers[0]
		c := r.DialForward()
		logged := func(want string) {
			t.Helper()
			if entry := c.Do("SLOWLOG", "GET", "1").Elems[0]; len(entry.Elems) != 6 || servertest.Show(entry.Elems[3]) != want {
				t.Errorf("the slow log has %s, want %s", servertest.Show(entry), want)
			}
		}
		c.Want(":1", "MSETNX", "a", "1", "b", "2", "{b}2", "3")
		logged(`["MSETNX" "a" "1" "b" "2" "{b}2" "3" "... (partitions: 2)"]`)
		c.Exec("GET a", "GET b", "GET c")
		logged(`["GET" "c" "... (partitions: 3)"]`)
		c.Do("GET", "a")
		logged(`["GET" "a"]`)
		page := servertest.FetchPage(t, "http://"+ln.Addr().String()+"/metrics")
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
		w := servertest.NewCluster(t, 5, 3, func(o *server.Options) { o.Settings.KeyEvents = "KA" })
		_, other := w.ReplicasOf("a")
		r, far := w.Servers[other], w.Servers[(other+1)%5]
		c, listener := r.DialRESP3(r.ForwardAddr), far.DialForward()
		listener.Do("PSUBSCRIBE", "__key*")
		c.Want(":1", "AT", "ONE", "MSETNX", "a", "1", "b", "2")
		c.Want(":1", "WAIT", "0", "0") // the level was raised
		c.Want(":2", "WAIT", "2", "0")
		c.Exec("RENAME a c", "DEL b")
		listener.NextEvents("__keyspace@0__:a set", "__keyspace@0__:b set", "__keyspace@0__:a rename_from", "__keyspace@0__:c rename_to", "__keyspace@0__:b del")

		synctest.Wait() // a replica that stored the transaction after the read would report a change

		// This node has no replica of a.
		c.Want("OK", "CLIENT", "TRACKING", "ON")
		c.Want(`""`, "LCS", "a", "z")
		c.Want("PONG", "PING")
		far.DialForward().Want("OK", "SET", "a", "1")
		c.Next(`["invalidate" ["a"]]`)
		far.DialForward().Want("OK", "SET", "z", "1")
		c.Next(`["invalidate" ["z"]]`)
	})
}

func TestFailuresOfTransactions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		r := w.Servers[0]
		c := r.DialForward()
		for i := range w.WriteErrors {
			w.WriteErrors[i].Store(new(servertest.ErrDiskFull))
		}
		for _, r := range w.Servers {
			r.DialForward().Want("-"+string(resp.ErrDiskFull), "MSETNX", "a", "1", "b", "2")
		}
		for i := range w.WriteErrors {
			w.WriteErrors[i].Store(nil)
		}
		for _, r := range w.Servers {
			r.DialForward().WantPrefix(`-ERR the key "linear:b" has a prefix rule`, "MSETNX", "a", "1", "linear:b", "2")
		}
		w.Kill(2, 2)
		c.Want(":1", "MSETNX", "a", "1", "b", "2")
		w.Kill(1, 3)
		const why = "UNAVAILABLE need 2 of 3 replicas, 1 reachable"
		c.Want("-"+why, "AT", "ONE", "RENAME", "a", "b")
		r.DialCluster().Want("-"+why, "RENAME", "a", "b")
		if got := servertest.Show(c.Exec("INCR a", "PING", "INCR b")); got != "-"+why {
			t.Errorf("EXEC: %s", got)
		}
		if got := r.DialForward().Info("level_write_QUORUM"); !strings.Contains(got, ",unavailable=2,") {
			t.Errorf("%s writes at QUORUM count as unavailable", got)
		}
		c.Want(`["1" "2"]`, "AT", "ONE", "MGET", "a", "b")
	})
}

// A transaction whose write is refused publishes nothing, wherever the message stands.
func TestRefusedTransactionPublishesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		r := w.Servers[0]
		c, listener := r.DialForward(), r.DialForward()
		listener.Do("SUBSCRIBE", "done")
		w.Kill(2, 2)
		w.Kill(1, 3)
		for _, queue := range [][]string{
			{"SET a 1", "PUBLISH done early"},
			{"PUBLISH done early", "SET a 1"},
			{"EVAL redis.call('publish','done','early') 0", "SET a 1"},
			{"PUBLISH done early", "CLIENT ID", "SET a 1"},
			{"CLIENT ID", "SET a 1", "SET b 1", "PUBLISH done early"},
			{"SET a 1", "CLIENT SETNAME early", "PUBLISH done early"},
		} {
			if got := servertest.Show(c.Exec(queue...)); !strings.Contains(got, "UNAVAILABLE") {
				t.Errorf("%q: %s", queue, got)
			}
		}
		if name := servertest.Show(c.Do("CLIENT", "GETNAME")); strings.Contains(name, "early") {
			t.Errorf("a command after the refused write has set the name %s", name)
		}
		c.Exec("PUBLISH done late")
		listener.Next(`["message" "done" "late"]`)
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
	servertest.RunVirtual(t, "a node has joined", func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		w.Topologies[0].Current.Store(servertest.MustTopology(t, view(1, 1)))
		servertest.WantLines(t, w.Servers[0].DialCluster(), "", story)
	})
	servertest.RunVirtual(t, "the others have left", func(t *testing.T) {
		r := newStubServer(t, view(3, 3))
		c := r.DialForward()
		servertest.WantLines(t, c, "", story)
		r.node.failMulti(cluster.ErrRingChanging)
		c.Want("-UNAVAILABLE nodes are joining and leaving the cluster; nothing was written, try again", "RENAME", "a", "b")
	})
}

const (
	hotClients, hotRounds = 8, 6 // for each node

	addHotJob = `local id = redis.call('incr', KEYS[1]) redis.call('hset', 'job:' .. id, 'id', id) redis.call('rpush', KEYS[2], id)
		redis.call('publish', 'added', id) return id`
)

// addHotJobs lets clients of some nodes add jobs to one queue, and checks that each was added once. Each client calls after with each of its
// jobs. The key b has the lowest slot of the queue.
func addHotJobs(t *testing.T, nodes []*servertest.Server, level string, after func(c *servertest.Client, id string)) (jobs int) {
	jobs = len(nodes) * hotClients * hotRounds
	seen := make([]atomic.Bool, jobs+1)
	var clients sync.WaitGroup
	for i := range len(nodes) * hotClients {
		c := nodes[i%len(nodes)].DialForward()
		clients.Go(func() {
			for range hotRounds {
				id := c.Do("AT", level, "EVAL", addHotJob, "2", "a", "b")
				if id.Kind != resp.KindInt || id.Int > int64(jobs) || seen[id.Int].Swap(true) {
					t.Errorf("a new job: %s", servertest.Show(id))
					return
				}
				after(c, fmt.Sprint(id.Int))
			}
		})
	}
	clients.Wait()
	nodes[0].DialForward().Want(fmt.Sprintf(`["%d" :%d]`, jobs, jobs), "EVAL", "return {redis.call('get', 'a'), redis.call('llen', 'b')}", "0")
	return jobs
}

// wantDistinct reads n messages, which must all differ.
func wantDistinct(c *servertest.Client, n int) {
	c.T.Helper()
	seen := map[string]bool{}
	for i := range n {
		message, err := c.Read()
		if err != nil || seen[servertest.Show(message)] {
			c.T.Fatalf("message %d of %d is missing or repeated: %s, %v", i+1, n, servertest.Show(message), err)
		}
		seen[servertest.Show(message)] = true
	}
}

// notifyOf sets notify-keyspace-events on all nodes.
func notifyOf(w *servertest.Cluster, letters string) {
	for _, r := range w.Servers {
		r.Configure(func(s *server.Settings) { s.KeyEvents = letters })
	}
}

func TestHotQueueRunsInBatches(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		level    string
		replicas int
	}{{"QUORUM", 3}, {"ALL", 3}, {"QUORUM", 2}, {"ONE", 1}} {
		servertest.RunVirtual(t, fmt.Sprintf("%+v", test), func(t *testing.T) {
			w := servertest.NewBusyCluster(t, 3, test.replicas)
			listener := w.Servers[1].DialForward()
			listener.Do("SUBSCRIBE", "added")
			read := "ONE"
			if test.level == "QUORUM" && test.replicas == 3 {
				read = "QUORUM"
			}
			jobs := addHotJobs(t, w.Servers, test.level, func(c *servertest.Client, id string) {
				c.Want(strconv.Quote(id), "AT", read, "HGET", "job:"+id, "id")
			})
			runs := 0
			for _, n := range w.Nodes {
				runs += int(n.Stats().Spans)
			}
			if runs > 2*jobs/3 {
				t.Errorf("%d jobs have taken %d transactions", jobs, runs)
			}
			wantDistinct(listener, jobs)
		})
	}
}

// Scripts that meet on hot keys share transactions, however they name and use these keys. No script fails or runs twice.
func TestContendersShareTransactions(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ command, script, check string }{
		"an undeclared key":  {"EVAL", "redis.call('incr', 'a') return redis.call('incr', KEYS[1])", "return redis.call('get', 'a') + 0"},
		"undeclared keys":    {"EVAL", "local n = redis.call('incr', KEYS[1]) redis.call('incr', 'a') redis.call('incr', 'b') return n", "return redis.call('get', 'b') + 0"},
		"a key that is read": {"EVAL", "redis.call('get', 'a') return redis.call('incr', KEYS[1])", ""},
		"read-only scripts":  {"EVAL_RO", "redis.call('get', KEYS[1]) redis.call('get', 'a') redis.call('get', 'b') return ARGV[1] + 0", ""},
	} {
		servertest.RunVirtual(t, name, func(t *testing.T) {
			w := servertest.NewBusyCluster(t, 3, 3)
			const all = 3 * hotClients * hotRounds
			var clients sync.WaitGroup
			for i := range 3 * hotClients {
				client := w.Servers[i%3].DialForward()
				clients.Go(func() {
					for round := 1; round <= hotRounds; round++ {
						client.Want(fmt.Sprint(":", round), c.command, c.script, "1", fmt.Sprint("own:", i), fmt.Sprint(round))
					}
				})
			}
			clients.Wait()
			runs := 0
			for _, n := range w.Nodes {
				runs += int(n.Stats().Spans)
			}
			if runs > 2*all/3 {
				t.Errorf("%d scripts have taken %d transactions", all, runs)
			}
			if c.check != "" {
				w.Servers[0].DialForward().Want(fmt.Sprint(":", all), "EVAL", c.check, "0")
			}
		})
	}
}

// Other transactions on the keys of a hot queue keep their own replies and errors.
func TestHotQueueBesideOtherTransactions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewBusyCluster(t, 3, 3, func(o *server.Options) { o.Settings.Transactions = span.Limits{Keys: 40} })
		var turn atomic.Int64
		addHotJobs(t, w.Servers[:2], "QUORUM", func(c *servertest.Client, id string) {
			switch turn.Add(1) % 16 {
			case 0:
				c.WantPrefix("-ERR the transaction touches more than 40", "EVAL", "for i = 1, 50 do redis.call('get', ARGV[1] .. i) end", "2", "a", "b", id+":")
			case 1, 2:
				c.Want(":0", "EVAL_RO", "return redis.call('get', KEYS[1]) - redis.call('llen', KEYS[2])", "2", "a", "b")
			case 3:
				c.WantPrefix("-WRONGTYPE", "RPOPLPUSH", "b", "a")
			case 4:
				c.Want(":2", "WAIT", "2", "0")
			case 5:
				c.Want("OK", "WATCH", "job:"+id)
				c.Want(":1", "DEL", "job:"+id)
				if got := servertest.Show(c.Exec("DEL a", "DEL b")); got != "nilarray" {
					t.Errorf("after a change of a watched key: %s", got)
				}
			}
		})
	})
}

// The leader of the home dies while it proposes a decision with receipts. No job, message or event is lost.
func TestHotQueueOutlivesItsHome(t *testing.T) {
	t.Parallel()
	for _, arrives := range []bool{false, true} {
		servertest.RunVirtual(t, fmt.Sprint("the decision arrives: ", arrives), func(t *testing.T) {
			w := servertest.NewBusyCluster(t, 3, 3)
			owners, _ := w.ReplicasOf("b")
			leader := object.NodeID(owners[0] + 1)
			var dead atomic.Bool
			var dying sync.WaitGroup
			lose := func(from, to object.NodeID, m peerwire.Message) bool {
				accept, ok := m.(*peerwire.Accept)
				decides := ok && slices.ContainsFunc(accept.Entries, func(e *peerwire.Entry) bool { return e.Span != nil && len(e.Receipts) > 1 })
				if decides && from == leader && !dead.Swap(true) {
					dying.Go(func() { w.Kill(owners[0], 2) })
					return !arrives
				}
				return dead.Load() && (from == leader || to == leader)
			}
			w.Lose.Store(&lose)
			notifyOf(w, "Eh")
			listener := w.Servers[owners[1]].DialForward()
			listener.Do("SUBSCRIBE", "added")
			listener.Do("SUBSCRIBE", "__keyevent@0__:hset")
			jobs := addHotJobs(t, []*servertest.Server{w.Servers[owners[1]], w.Servers[owners[2]]}, "QUORUM", func(*servertest.Client, string) {})
			wantDistinct(listener, 2*jobs)
			dying.Wait()
			if !dead.Load() {
				t.Error("the home has decided no batch")
			}
		})
	}
}

// The spanning transactions of a pipeline share batches, keep their order among themselves and with other commands, and count for WAIT.
func TestPipelineOfSpans(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const source = "redis.call('rpush', KEYS[2], redis.call('incr', KEYS[1])) return redis.call('llen', KEYS[2])"
		w := servertest.NewCluster(t, 3, 3)
		r := w.Servers[0]
		r.DialForward().Want(":1", "EVAL", source, "2", "first", "other") // from now on the script is known to span slots
		c := r.DialForward()
		var in []byte
		for range 20 {
			in = append(in, servertest.Encode("EVAL", source, "2", "a", "b")...)
		}
		c.Send(in)
		for i := range 20 {
			c.Next(":" + strconv.Itoa(i+1))
		}
		if runs := w.Nodes[0].Stats().Spans; runs > 10 {
			t.Errorf("20 pipelined scripts ran as %d transactions", runs-1)
		}
		c.Want(":1", "WAIT", "0", "0")

		in = nil
		for _, words := range [][]string{{"RPOPLPUSH", "b", "c"}, {"RENAME", "a", "c"}, {"GET", "c"}, {"RENAME", "a", "c"}, {"RENAME", "b", "c"}, {"LLEN", "c"}} {
			in = append(in, servertest.Encode(words...)...)
		}
		c.Send(in)
		for _, reply := range []string{`"20"`, "OK", `"20"`, "-ERR no such key", "OK", ":19"} {
			c.Next(reply)
		}
	})
}

// A spanning transaction that gives up knows that it has stored nothing, and says so.
func TestSpanGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3, servertest.OnMultiSlot(func(c *cluster.Call) {
			c.Multi.Partitions, c.Err = 2, &quorum.UnavailableError{Count: quorum.Count{Have: 2, Need: 2}}
		}))
		w.Servers[0].DialForward().WantPrefix("-UNAVAILABLE the transaction's keys", "RENAME", "a", "b")
	})
}

// stepKind returns the kind of the step that a message carries; 0 if it carries none.
func stepKind(m peerwire.Message) peerwire.StepKind {
	if f, ok := m.(*peerwire.Forward); ok && peerwire.IsStep(f.Body) {
		if step, err := peerwire.DecodeStep(f.Body); err == nil {
			return step.Kind
		}
	}
	return 0
}

// hasSlotStep reports whether a message is a multi-step that begins with a kind of step.
func hasSlotStep(m peerwire.Message, kind peerwire.SlotStepKind) bool {
	s, ok := m.(*peerwire.MultiStep)
	return ok && len(s.Steps) > 0 && s.Steps[0].Kind == kind
}

// Each script has one key at the coordinator, and its other keys in one slot of another node. So each Lock message is one round trip.
func TestScriptsFindKeysInFewRoundTrips(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		c, here, there := w.Servers[0].DialForward(), w.TagAt(0), w.TagAt(1)
		c.Want("nil", "EVAL", `for i = 1, 300 do
		redis.call('rpush', KEYS[1] .. 'list', i) redis.call('hset', KEYS[1] .. 'hash', i, i)
		redis.call('set', KEYS[1] .. i, i + 1) redis.call('hset', KEYS[1] .. 'job' .. i, 'next', i) end`, "1", there)
		var locks atomic.Int64
		count := func(_, _ object.NodeID, m peerwire.Message) bool {
			if stepKind(m) == peerwire.StepLock || hasSlotStep(m, peerwire.SlotLock) {
				locks.Add(1)
			}
			return false
		}
		w.Lose.Store(&count)
		for _, test := range []struct {
			name, source string
			want, locks  int64
		}{
			{"both ends of a list", "n = call('lpop', KEYS[2]) + call('rpop', KEYS[2])", 301, 1},
			{"computed keys", "for i = 1, 200 do n = n + call('exists', T .. i) end", 200, 2},
			{"fields", "for i = 1, 200 do n = n + call('hexists', T .. 'hash', i) end", 200, 4},
			{"keys that other keys name", "for i = 1, 200 do local k = call('hget', T .. 'job' .. i, 'next') if k then n = n + call('exists', T .. k) end end", 200, 3},
			{"an error on absent keys", "for i = 1, 100 do n = n + call('get', T .. i) end", 5150, 101},
			{"a loop on one absent key", "while not call('get', T .. 1) do n = 1 end", 0, 2},
			{"a loop over absent keys", "repeat n = n + 1 until call('get', T .. n)", 1, 2},
			{"too much memory on absent keys", "n = #string.rep('x', call('get', T .. 1) or 2^30)", 2, 2},
		} {
			synctest.Wait() // a Lock is sent again if it meets the end of the previous script
			locks.Store(0)
			source := "local call, T, n = redis.call, ARGV[1], 0 call('incr', KEYS[1]) " + test.source + " return n"
			if got := servertest.Show(c.Do("EVAL", source, "2", here, there+"list", there)); got != fmt.Sprint(":", test.want) || locks.Load() > test.locks {
				t.Errorf("%s: %s after %d locks, want %d after %d", test.name, got, locks.Load(), test.want, test.locks)
			}
		}
	})
}

func TestGuessedRowsDoNotCountInLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewCluster(t, 3, 3, func(o *server.Options) { o.Settings.Transactions = span.Limits{Keys: 8, Bytes: 4096} }).Servers[0]
		c := r.DialForward()
		c.Want("OK", "SET", "k2", "1")
		c.Want(":2", "EVAL", "local n = 0 repeat n = n + 1 until redis.call('get', 'k' .. n) return n", "0")
		c.Want(":1", "RPUSH", "list", strings.Repeat("x", 100_000))
		c.Want(":2", "EVAL", "return redis.call('incr', KEYS[1]) + redis.call('llen', KEYS[2])", "2", "a", "list")
	})
}

// No Finish arrives, so the slots learn of the commit only by asking the home slot.
func TestSpanIsAnsweredAtTheDecision(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := servertest.StartCluster(t, servertest.ClusterOptions{Nodes: 3, Replicas: 3, Timeout: 30 * time.Second})
		lose := func(_, _ object.NodeID, m peerwire.Message) bool {
			return stepKind(m) == peerwire.StepFinish || hasSlotStep(m, peerwire.SlotApply)
		}
		w.Lose.Store(&lose)
		c := w.Servers[0].DialForward()
		write := func(name string) string {
			c.Want(":1", "MSETNX", w.TagAt(0)+name, "1", w.TagAt(1)+name, "1")
			return w.TagAt(1) + name
		}
		c.Want(`"1"`, "GET", write("a"))
		write("b")
		c.Want(":4", "DBSIZE")
		key := write("c")
		c.Want(`["`+key+`"]`, "KEYS", key)
		c.Want(":2", "AT", "ONE", "INCR", write("d"))
		if n := w.Nodes[0].Stats().Timeouts; n > 0 {
			t.Errorf("the client has waited for %d steps to time out", n)
		}
	})
}

// A transaction over 1,000 slots has four windows. Each phase of a window takes one message for each of the two peers.
func TestWideTransactionSharesMessages(t *testing.T) {
	t.Parallel()
	const keys, mostMultiSteps = 1000, 4 * 3 * 2
	for name, test := range map[string]struct {
		lost                peerwire.SlotStepKind // no message with such a step reaches node 3
		mostCalls, wantLost int64
	}{
		"all nodes answer": {}, // the home slot is at the coordinator
		"no lock":          {peerwire.SlotLock, 3 * keys, 1},
		"no proposal":      {peerwire.SlotPropose, 3 * keys, 1},
		"no apply":         {peerwire.SlotApply, 2 * keys, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := servertest.StartCluster(t, servertest.ClusterOptions{Nodes: 3, Replicas: 3, Slots: 32})
				c := w.Dial(0)
				var names, expires []string
				for i := range keys {
					names, expires = append(names, fmt.Sprint("k", i)), append(expires, fmt.Sprint("EXPIRE k", i, " 1000"))
				}
				setMany := func(value string) {
					mset := "MSET " + strings.Join(names, " "+value+" ") + " " + value
					got := servertest.Show(c.Exec(append([]string{mset}, expires...)...))
					if got != "[OK"+strings.Repeat(" :1", keys)+"]" {
						t.Fatalf("EXEC: %.200s", got)
					}
					synctest.Wait()
				}
				setMany("first") // the primaries take their ballots
				var calls, multiSteps, lost atomic.Int64
				count := func(_, to object.NodeID, m peerwire.Message) (loses bool) {
					if stepKind(m) != 0 {
						calls.Add(1)
					}
					if s, ok := m.(*peerwire.MultiStep); ok && len(s.Steps) > 0 {
						multiSteps.Add(1)
					}
					if loses = to == 3 && hasSlotStep(m, test.lost); loses {
						lost.Add(1)
					}
					return loses
				}
				w.Lose.Store(&count)
				setMany("second")
				if calls.Load() > test.mostCalls || multiSteps.Load() > mostMultiSteps || lost.Load() != test.wantLost {
					t.Errorf("%d steps were forwarded singly, and %d of %d multi-steps were lost", calls.Load(), lost.Load(), multiSteps.Load())
				}
				for node := range w.Servers { // a read at ONE shows the node's own rows
					w.Dial(node).Want(`["second"`+strings.Repeat(` "second"`, keys-1)+"]", append([]string{"AT", "ONE", "MGET"}, names...)...)
				}
			})
		})
	}
}

func multiBySlot(o *server.Options) { o.Settings.MultiBySlot = true }

// On the forwarding port of a ring with more nodes than replicas, most keys are on other nodes. MGET and its variants are
// split, a MULTI runs slot by slot if a setting says so, and the replies are those of a single Redis.
func TestSeveralSlotsOverNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 5, 3, multiBySlot)
		for i, r := range w.Servers {
			c := r.DialForward()
			p := string(rune('a' + i)) // keys of its own for each iteration
			for _, s := range []struct{ reply, words string }{
				{"OK", "MSET %x 1 %y 2 %z 3 %x 4"}, // the last value counts for a key that is named twice
				{`["4" "3" nil "4" "2"]`, "MGET %x %z %nosuch %x %y"},
				{":4", "EXISTS %x %y %x %z %nosuch"},
				{":2", "TOUCH %x %nosuch %y"},
				{":2", "DEL %x %nosuch %y %x"},
				{":1", "UNLINK %x %y %z %z"},
				{`[nil nil nil]`, "MGET %x %y %z"},
				{"-ERR wrong number of arguments for 'mset' command", "MSET %x 1 %y"},
				{":1", "MSETNX %x 1 %y 2"},
				{"OK", "RENAME %x %y"},
				{":1", "COPY %y %x"},
				{":1", "MSETNX {%}1 1 {%}2 2"},
				{"OK", "RENAME {%}1 {%}3"},
				{"OK", "SELECT 5"},
				{"OK", "MSET %x five %y five"},
				{"OK", "SELECT 0"},
				{"OK", "MULTI"},
				{"QUEUED", "SET %x 1"},
				{"QUEUED", "SET %y 10"},
				{"QUEUED", "INCR %x"},
				{"QUEUED", "MGET %x %y %z"},
				{"QUEUED", "INCRBY %y 5"},
				{"QUEUED", "PING"},
				{"QUEUED", "SELECT 5"},
				{"QUEUED", "MGET %x %y"},
				{"QUEUED", "SELECT 0"},
				{"QUEUED", "DEL %x %y %z"},
				{"QUEUED", "EXISTS %x %y"},
				{`[OK OK :2 ["2" "10" nil] :15 PONG OK ["five" "five"] OK :2 :0]`, "EXEC"},
				{"OK", "WATCH {%}3"},
				{"OK", "MULTI"},
				{"QUEUED", "SET {%}3 1"},
				{"QUEUED", "SET %x 1"},
				{"[OK OK]", "EXEC"},
				{":1", "EXISTS %x"},
			} {
				c.Want(s.reply, strings.Fields(strings.ReplaceAll(s.words, "%", p+"-"))...)
			}
			if info := c.Do("INFO", "rondo").Str; !strings.Contains(info, "transactions_over_slots:1\r\n") {
				t.Errorf("INFO: %s", info)
			}
		}
	})
}

// A client may send a cursor that no SCAN has given.
func TestScanFromNowhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		for _, cursor := range []string{"-1", "18446744073709551615", "4503599627370496"} {
			for _, r := range w.Servers {
				r.DialForward().Want(`["0" []]`, "SCAN", cursor)
				r.DialCluster().Want(`["0" []]`, "SCAN", cursor)
			}
		}
	})
}

// A slot that cannot be served fails alone. The commands on other slots run, and each reply is true for its own command.
func TestMultiOverSlotsOfTheDead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 5, 3, multiBySlot)
		dead := []int{3, 4}
		var good, bad string
		for i := 0; good == "" || bad == ""; i++ {
			key := "k" + string(rune('a'+i%26)) + strings.Repeat("x", i/26)
			homes, _ := w.ReplicasOf(key)
			gone := 0
			for _, h := range homes {
				if slices.Contains(dead, h) {
					gone++
				}
			}
			switch gone {
			case 2:
				bad = key
			default:
				good = key
			}
		}
		w.Kill(dead[0], 2)
		w.Kill(dead[1], 3)
		c := w.Servers[0].DialForward()
		const why = "UNAVAILABLE need 2 of 3 replicas, 1 reachable"
		c.Want("OK", "MULTI")
		c.Want("QUEUED", "SET", good, "1")
		c.Want("QUEUED", "SET", bad, "1")
		c.Want("QUEUED", "INCR", good)
		c.Want("QUEUED", "MSET", good, "7", bad, "7")
		c.Want("[OK -"+why+" :2 -PARTIAL done in 1 of 2 slots; "+why+"]", "EXEC")
		c.Want(`"7"`, "GET", good)
		c.Want("-PARTIAL done in 1 of 2 slots; "+why, "MSET", good, "8", bad, "8")
		c.Want("-"+why, "MGET", good, bad)
		c.Want("-"+why, "EXISTS", good, bad)
		c.Want("-PARTIAL done in 1 of 2 slots; "+why, "DEL", good, bad)
		c.Want("nil", "GET", good)
		c.Want("OK", "AT", "ONE", "MSET", good, "9", bad, "9")
		c.Want(`["9" "9"]`, "AT", "ONE", "MGET", good, bad)
	})
}

// Other clients never see a part of an operation on keys in several slots.
func TestSeveralSlotsAtOnce(t *testing.T) {
	r := servertest.NewServer(t)
	keys := []string{"a", "b", "c", "d", "e", "f"}
	var writers sync.WaitGroup
	for i, addr := range []string{r.ClusterAddr, r.ForwardAddr} {
		c := r.Dial(addr)
		writers.Go(func() {
			for n := range 300 {
				v := strconv.Itoa(2*n + i)
				if n%2 == 0 {
					words := []string{"MSET"}
					for _, k := range keys {
						words = append(words, k, v)
					}
					c.Want("OK", words...)
					continue
				}
				c.Want("OK", "MULTI")
				for _, k := range keys {
					c.Want("QUEUED", "SET", k, v)
				}
				c.Want("[OK OK OK OK OK OK]", "EXEC")
			}
		})
	}
	done := make(chan struct{})
	go func() { writers.Wait(); close(done) }()
	c := r.DialCluster()
	for more := true; more; {
		select {
		case <-done:
			more = false
		default:
		}
		got := c.Do(append([]string{"MGET"}, keys...)...)
		for _, e := range got.Elems {
			if servertest.Show(e) != servertest.Show(got.Elems[0]) && !t.Failed() {
				t.Errorf("MGET shows a part of a write: %s", servertest.Show(got))
			}
		}
	}
}

// A transaction that began while the node was alone must run as one operation. If the node then refuses operations on
// several slots, the transaction is not split, and changes nothing.
func TestJoinDuringTransaction(t *testing.T) {
	const refused = ringChangingReply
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
			{name: "with DBSIZE", queued: "SET {b}x 1|DBSIZE|SET a 1|SET b 1", reply: refused, late: true},
		} {
			servertest.RunVirtual(t, mode+"/"+c.name, func(t *testing.T) {
				r := newStubServer(t, view(1, 1), multiBySlot)
				client := r.Dial([]string{r.ClusterAddr, r.ForwardAddr}[port])
				if c.before != "" {
					client.Want("OK", strings.Fields(c.before)...)
				}
				client.Want("OK", "MULTI")
				for _, words := range strings.Split(c.queued, "|") {
					client.Want("QUEUED", strings.Fields(words)...)
				}
				r.node.failMulti(cluster.ErrRingChanging)
				if !c.late {
					v := view(3, 3)
					v.Version = 2
					r.ring.Current.Store(servertest.MustTopology(t, v))
				}
				client.Want(c.reply, "EXEC")
				if c.reply != "[OK :2]" {
					client.Want("nil", "AT", "ONE", "GET", "b")
				}
				client.Want("-ERR EXEC without MULTI", "EXEC")
			})
		}
	}
}

// The cluster port of a ring of several nodes redirects cluster clients to the owners of their keys. A client that has selected
// another database is no cluster client.
func TestPlainClientOfRing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStubServer(t, view(5, 3), multiBySlot)
		mine, theirs := keyOf(0), keyOf(1)
		c := r.DialCluster()
		moved := func(c *servertest.Client) {
			t.Helper()
			if got := servertest.Show(c.Do("GET", theirs)); !strings.HasPrefix(got, "-MOVED ") {
				t.Errorf("GET of another node's key: %s", got)
			}
		}
		moved(c)
		c.Want("OK", "SELECT", "0")
		moved(c)
		// A Redis Cluster refuses these commands, but they can run slot by slot.
		c.Want("OK", "MSET", mine, "1", theirs, "2")
		c.Want(`["1" "2"]`, "MGET", mine, theirs)
		c.Want(":2", "EXISTS", mine, theirs)
		r.node.failMulti(cluster.ErrRingChanging) // shows that the next commands are not split
		for _, words := range []string{"RENAME", "MSETNX", "COPY", "WATCH"} {
			args := []string{words, mine, theirs}
			if words == "MSETNX" {
				args = []string{words, mine, "1", theirs, "2"}
			}
			c.Want(ringChangingReply, args...)
		}
		c.Want("OK", "MULTI")
		c.Want("QUEUED", "MGET", mine, theirs)
		c.Want(ringChangingReply, "EXEC")
		if got := servertest.Show(c.Do("HELLO")); !strings.Contains(got, `"mode" "cluster"`) {
			t.Errorf("HELLO: %s", got)
		}

		c.Want("OK", "SELECT", "1")
		c.Want("OK", "SET", theirs, "one")
		c.Want("OK", "SELECT", "0")
		c.Want(`"2"`, "GET", theirs)
		c.Want("OK", "MULTI")
		c.Want("QUEUED", "SET", theirs, "3")
		c.Want("QUEUED", "MGET", mine, theirs)
		c.Want(`[OK ["1" "3"]]`, "EXEC")
		c.Want(":2", "DBSIZE")
		c.Want("RESET", "RESET")
		moved(c)
		// Within a transaction SELECT applies to the commands behind it.
		c.Want("OK", "MULTI")
		c.Want("QUEUED", "SELECT", "1")
		c.Want("QUEUED", "GET", theirs)
		c.Want(`[OK "one"]`, "EXEC")
	})
}

const (
	ringChangingReply = "-UNAVAILABLE nodes are joining and leaving the cluster; nothing was written, try again"
	wrongTypeReply    = "-WRONGTYPE Operation against a key holding the wrong kind of value"
)
