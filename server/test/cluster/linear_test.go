package cluster_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/quorum"
	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/consistency"
	"github.com/rondokv/rondo/test/servertest"
)

// linearRules are the server's half of isLinearOnly, and a prefix whose level needs more replicas than LINEAR.
func linearRules(o *server.Options) {
	both := func(l quorum.Level) consistency.Levels {
		return consistency.Levels{Read: quorum.Choice{Level: l}, Write: quorum.Choice{Level: l}}
	}
	o.Keyspaces = []server.KeyspaceRule{{Prefix: "linear:", Levels: both(quorum.Linear)}, {Prefix: "all:", Levels: both(quorum.All)}}
}

// onEachShape runs a test on a standalone node, and in a cluster at the primary of the slot of k, at another replica and at a node without it.
func onEachShape(t *testing.T, test func(t *testing.T, c *servertest.Client)) {
	t.Parallel()
	servertest.RunVirtual(t, "standalone", func(t *testing.T) { test(t, servertest.NewServer(t, linearRules).DialCluster()) })
	for at, name := range []string{"primary", "replica", "no replica"} {
		servertest.RunVirtual(t, name, func(t *testing.T) {
			w := servertest.NewCluster(t, 4, 3, linearRules)
			homes, other := w.ReplicasOf("k")
			r := w.Servers[[]int{homes[0], homes[1], other}[at]]
			test(t, r.DialForward())
		})
	}
}

const errAtLinear resp.Error = "ERR at LINEAR"

// belowLinear is a node that refuses the operations which would run at LINEAR.
type belowLinear struct{ server.Node }

func (n belowLinear) Start(c *cluster.Call) {
	if c.Linear() {
		c.Err = errAtLinear
		return
	}
	n.Node.Start(c)
}

func (n belowLinear) Finish(calls []*cluster.Call) {
	n.Node.Finish(slices.DeleteFunc(slices.Clone(calls), func(c *cluster.Call) bool { return errors.Is(c.Err, errAtLinear) }))
}

func TestPathsThatRunAtLinear(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const refused = "-" + string(errAtLinear)
		w := servertest.NewCluster(t, 3, 3, linearRules, func(o *server.Options) { o.Node = belowLinear{o.Node} })
		homes, _ := w.ReplicasOf("k")
		r := w.Servers[homes[1]]
		r.DialForward().Want("OK", "ACL", "SETUSER", "careful", "on", ">secret", "+@all", "~*", "level=LINEAR")
		multi := func(commands ...string) (all []exchange) {
			for _, words := range commands {
				all = append(all, exchange{words, "QUEUED"})
			}
			return append(append([]exchange{{"MULTI", "OK"}}, all...), exchange{"EXEC", refused})
		}
		level := func(words string, then ...exchange) []exchange {
			return append([]exchange{{"CONSISTENCY " + words, "OK"}}, then...)
		}
		for _, story := range [][]exchange{
			{{"AT LINEAR GET k", refused}, {"AT LINEAR SET k v", refused}, {"GET k", "nil"}},
			{{"AUTH careful secret", "OK"}, {"GET k", refused}, {"AT QUORUM GET k", "nil"}},
			{{"GET linear:{k}", refused}, {"SET linear:{k} v", refused}, {"AT ONE GET linear:{k}", "nil"}},
			{{"MGET all:{k} linear:{k}", refused}, {"MGET linear:{k} all:{k}", refused}, {"MSET all:{k} 1 linear:{k} 2", refused}},
			level("LINEAR", exchange{"WATCH k", refused}, exchange{"MGET a b", refused}, exchange{"DEL a b", refused}, exchange{"DUMP k", refused}),
			level("LINEAR", exchange{"BLPOP k 0", refused}, exchange{"XREAD BLOCK 0 STREAMS k $", refused}, exchange{"XREAD BLOCK 0 STREAMS k 0", refused}),
			level("LINEAR", exchange{"EVAL return(redis.call('get','k')) 0", refused}, exchange{"FLUSHALL", "OK"}, exchange{"DBSIZE", ":0"}),
			level("READ LINEAR", multi("GET k")...),
			level("READ LINEAR", exchange{"EVAL_RO return(1) 1 k", refused}, exchange{"GETDEL k", "nil"}, exchange{"EVAL return(1) 1 k", ":1"}),
			level("READ ONE WRITE LINEAR", multi("GET k", "SET k v")...),
			level("READ ONE WRITE LINEAR", exchange{"GET k", "nil"}, exchange{"GETDEL k", refused}, exchange{"BLPOP a b 0", refused}),
			level("LINEAR", multi("PING", "SET k v", "PUBLISH news k")...),
		} {
			wantEach(r.DialForward(), story)
		}
		c := r.DialForward()
		c.Want("OK", "CONSISTENCY", "LINEAR")
		c.Send(append(servertest.Encode("INCR", "k"), servertest.Encode("INCR", "k")...)) // coalesced
		c.Next(refused)
		c.Next(refused)
		wantEach(r.DialCluster(), []exchange{{"READONLY", "OK"}, {"AT LINEAR GET k", refused}})
	})
}

func TestOperationsBelowLinearDoNotNameIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStubServer(t, view(3, 3))
		c := r.DialForward()
		for _, s := range []struct{ levels, words, saw string }{
			{"READ LINEAR WRITE ONE", "INCR k", "write QUORUM ONE"},
			{"READ ONE WRITE LINEAR", "GET k", "read ONE QUORUM"},
		} {
			c.Want("OK", strings.Fields("CONSISTENCY "+s.levels)...)
			if c.Do(strings.Fields(s.words)...); r.node.last() != s.saw {
				t.Errorf("%s at %s: the node saw %q, want %q", s.words, s.levels, r.node.last(), s.saw)
			}
		}
	})
}

func TestEveryTypeAtLinear(t *testing.T) {
	onEachShape(t, func(t *testing.T, c *servertest.Client) {
		wantEach(c, []exchange{
			{"CONSISTENCY LINEAR", "OK"},
			{"SET k v NX PX 100000", "OK"}, {"SET k w NX", "nil"}, {"GET k", `"v"`},
			{"HINCRBY {k}h f 2", ":2"}, {"HGETALL {k}h", `["f" "2"]`},
			{"RPUSH {k}l a b", ":2"}, {"BLPOP {k}none {k}l 0", `["{k}l" "a"]`},
			{"ZADD {k}z 1 a", ":1"}, {"ZRANGE {k}z 0 -1", `["a"]`},
			{"XADD {k}x 1-1 f v", `"1-1"`}, {"XREAD BLOCK 0 STREAMS {k}x 0", `[["{k}x" [["1-1" ["f" "v"]]]]]`},
			{"PFADD {k}p a b", ":1"}, {"PFCOUNT {k}p", ":2"},
			{"SETBIT {k}b 1000000 1", ":0"}, {"BITCOUNT {k}b", ":1"},
			{"SET cart:{k} 1", "OK"}, {"SET cart:{k} 2", "OK"}, {"GET cart:{k}", `"2"`},
			{"MSET a 1 b 2", "OK"}, {"MGET a b", `["1" "2"]`},
			{"WATCH k", "OK"}, {"SET k x", "OK"}, {"MULTI", "OK"}, {"DEL k", "QUEUED"}, {"EXEC", "nilarray"},
		})
		c.Want("OK", "RESTORE", "{k}copy", "0", c.Do("DUMP", "{k}h").Str)
		c.Want(`"2"`, "HGET", "{k}copy", "f")
		long := []string{"SADD", "{k}s"}
		for i := range 3000 {
			long = append(long, strconv.Itoa(i))
		}
		c.Want(":3000", long...)
		if got := c.Do("SMEMBERS", "{k}s"); len(got.Elems) != 3000 {
			t.Errorf("SMEMBERS: %.80s", servertest.Show(got))
		}
		if info := c.Do("INFO", "everything").Str; !strings.Contains(strings.ToUpper(info), "LINEAR") {
			t.Error("INFO does not count the level")
		}
	})
}

const errLinearOnly = `-ERR the key "linear:{k}" has a prefix rule that allows writes only at LINEAR; nothing was stored`

func TestPrefixRefusesLowerWrites(t *testing.T) {
	onEachShape(t, func(t *testing.T, c *servertest.Client) {
		const undeclared = "EVAL redis.call('set','k','2');redis.call('del','linear:{k}') 1 k"
		wantEach(c, []exchange{
			{"MSET k 1 linear:{k} 1", "OK"},
			{"AT ALL SET linear:{k} 2", errLinearOnly}, {"AT ANY SET linear:{k} 2", errLinearOnly},
			{undeclared, errLinearOnly},
			{"CONSISTENCY QUORUM", "OK"},
			{"INCR linear:{k}", errLinearOnly}, {"EXPIRE linear:{k} 5", errLinearOnly},
			{"MSET k 2 linear:{k} 2", errLinearOnly}, {"RENAME linear:{k} k", errLinearOnly},
			{"MULTI", "OK"}, {"SET k 2", "QUEUED"}, {"DEL linear:{k}", "QUEUED"}, {"EXEC", errLinearOnly},
			{"MGET k linear:{k}", `["1" "1"]`},
			{"COPY linear:{k} {k}copy", ":1"}, // it only reads the key
			{"AT LINEAR " + undeclared, "nil"},
			{"MGET k linear:{k}", `["2" nil]`},
			{"AT LINEAR SET linear:{k} 1 PX 1", "OK"},
		})
		servertest.Eventually(t, "the key expires", func() bool { return c.Do("EXISTS", "linear:{k}").Int == 0 })
	})
}

// Scripts that wait for one key run as a batch. Only the script that breaks the rule may fail.
func TestRefusedScriptLeavesItsBatch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewBusyCluster(t, 3, 3)
		homes, _ := w.ReplicasOf("k")
		r := w.Servers[homes[0]]
		const script, rounds = "redis.call('incr', KEYS[1]) redis.call('set', ARGV[1], 1) return 1", 30
		var clients sync.WaitGroup
		for i := range 6 {
			c, key, reply := r.DialForward(), "{k}other", ":1"
			if i == 0 {
				key, reply = "linear:{k}", errLinearOnly
			}
			clients.Go(func() {
				for range rounds {
					c.Want(reply, "EVAL", script, "1", "k", key)
				}
			})
		}
		clients.Wait()
		r.DialForward().Want(fmt.Sprintf(`["%d" nil]`, 5*rounds), "MGET", "k", "linear:{k}")
	})
}

func TestCacheRefusesLinear(t *testing.T) {
	const refused = `-ERR the key "cached:k" has a prefix rule with cache, so it cannot be used at LINEAR; nothing was stored`
	wantEach(servertest.NewServer(t).DialCluster(), []exchange{
		{"AT LINEAR SET cached:k v", refused}, {"AT LINEAR MSET a 1 cached:k v", refused}, {"AT LINEAR GET cached:k", refused}, {"EXISTS a cached:k", ":0"},
	})
}

func TestLinearTransactionIsOneOperation(t *testing.T) {
	onEachShape(t, func(t *testing.T, c *servertest.Client) {
		wantEach(c, []exchange{
			{"CONSISTENCY LINEAR", "OK"},
			{"MULTI", "OK"}, {"INCR k", "QUEUED"}, {"DBSIZE", "QUEUED"}, {"INCR k", "QUEUED"},
			{"EXEC", "[:1 :1 :2]"},
			{"MULTI", "OK"}, {"INCR k", "QUEUED"}, {"PUBLISH news k", "QUEUED"}, {"INCR k", "QUEUED"}, {"KEYS none", "QUEUED"}, {"EXEC", "[:3 :0 :4 []]"},
		})
	})
}

// Each operation of a standalone node is one synced batch.
func TestPublishDoesNotDivideALinearTransaction(t *testing.T) {
	var count atomic.Int64
	wantEach(servertest.NewServerOver(t, func(s *servertest.FailingStore) cluster.Store { return hardenedStore{s, &count} }).DialCluster(), []exchange{
		{"CONSISTENCY LINEAR", "OK"}, {"MULTI", "OK"}, {"INCR a", "QUEUED"}, {"PUBLISH news a", "QUEUED"}, {"INCR b", "QUEUED"}, {"EXEC", "[:1 :0 :1]"},
	})
	if got := count.Load(); got != 1 {
		t.Errorf("%d batches", got)
	}
}

func TestPublishDoesNotDivideATransactionAtQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		homes, _ := w.ReplicasOf("{k}a")
		wantEach(w.Servers[homes[0]].DialForward(), []exchange{
			{"MULTI", "OK"}, {"INCR {k}a", "QUEUED"}, {"PUBLISH news a", "QUEUED"}, {"INCR {k}b", "QUEUED"}, {"EXEC", "[:1 :0 :1]"},
		})
		if got := w.Nodes[homes[0]].Stats().Commits; got != 1 {
			t.Errorf("%d commits", got)
		}
	})
}

const errNoMajority = "UNAVAILABLE a majority of the replicas did not answer in time; nothing was stored"

// The other replicas are silent, but count as alive.
func TestLinearWithoutAMajority(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		homes, _ := w.ReplicasOf("k")
		r := w.Servers[homes[0]]
		c := r.DialForward()
		wantEach(c, []exchange{{"CONSISTENCY LINEAR", "OK"}, {"RPUSH k a", ":1"}, {"WAIT 1 0", ":1"}, {"WAIT 2 5000", ":2"}})
		w.Muted[homes[1]].Store(true)
		w.Muted[homes[2]].Store(true)
		var clients sync.WaitGroup
		for _, words := range []string{"LLEN k", "RPUSH k b", "BLPOP k 0.01", "XREAD BLOCK 1 STREAMS {k}x 0"} {
			c, redirected := r.DialForward(), r.DialCluster()
			clients.Go(func() { wantEach(c, []exchange{{"AT LINEAR " + words, "-" + errNoMajority}, {"WAIT 0 1", ":2"}}) })
			clients.Go(func() { wantEach(redirected, []exchange{{"AT LINEAR " + words, "-" + errNoMajority}}) })
		}
		clients.Wait()
		w.Kill(homes[1], 2)
		w.Kill(homes[2], 3)
		w.Muted[homes[1]].Store(false)
		w.Muted[homes[2]].Store(false)
		wantEach(c, []exchange{{"RPUSH k b", "-UNAVAILABLE need 2 of 3 replicas, 1 reachable"}, {"AT ONE LRANGE k 0 -1", `["a"]`}})
	})
}

func TestLinearWritesOutliveThePrimary(t *testing.T) {
	t.Parallel()
	for i, d := range transactionDeaths {
		servertest.RunVirtual(t, d.name, func(t *testing.T) {
			once{nil, exchange{"AT LINEAR INCR k", ":1"}, []exchange{{"GET k", `"1"`}}}.run(newFailover(t, i%3), d)
		})
	}
}

// The pop is woken for its second key only, since another client is ahead of it at the first key. The first key has an element for both.
func TestLinearPopKeepsTheOrderOfItsKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t)
		ahead, c, other := r.DialCluster(), r.DialCluster(), r.DialCluster()
		blocked := func(n string) func() bool {
			return func() bool { return strings.Contains(other.Do("INFO", "clients").Str, "blocked_clients:"+n) }
		}
		for range 20 { // the other client may pass its turn on before the pop looks
			ahead.Send(servertest.Encode("BLPOP", "{k}a", "0"))
			servertest.Eventually(t, "the other client waits", blocked("1"))
			c.Send(servertest.Encode("AT", "LINEAR", "BLPOP", "{k}a", "{k}b", "0"))
			servertest.Eventually(t, "the pop waits", blocked("2"))
			wantEach(other, []exchange{{"MULTI", "OK"}, {"RPUSH {k}a 1 1", "QUEUED"}, {"RPUSH {k}b 2", "QUEUED"}, {"EXEC", "[:2 :1]"}})
			ahead.Next(`["{k}a" "1"]`)
			c.Next(`["{k}a" "1"]`)
			other.Want(":1", "DEL", "{k}a", "{k}b")
		}
	})
}

// The only replica runs the write without a register, and its reply is lost.
func TestLinearWriteOfOneReplicaRunsOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 2, 1)
		_, other := w.ReplicasOf("k")
		var replies atomic.Int32
		lose := func(_, _ object.NodeID, m peerwire.Message) bool {
			return isMessage[*peerwire.ForwardReply](m) && replies.Add(1) == 1
		}
		w.Lose.Store(&lose)
		c := w.Servers[other].DialForward()
		if got := servertest.Show(c.Do("AT", "LINEAR", "INCR", "k")); got != ":1" && !strings.HasPrefix(got, "-TIMEOUT") {
			t.Errorf("INCR: %s", got)
		}
		c.Want(`"1"`, "AT", "LINEAR", "GET", "k")
	})
}

// The first read is held up until its node tries again. The second read must not start before that.
func TestPipelinedLinearReadsKeepTheirOrder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFailover(t, 2)
		f.c.Want("OK", "CONSISTENCY", "LINEAR")
		var mu sync.Mutex
		var order []bool // of the forwarded reads: is it the second?
		refuse := func(_ object.NodeID, m peerwire.Message) bool {
			forward, ok := m.(*peerwire.Forward)
			if !ok {
				return false
			}
			mu.Lock()
			defer mu.Unlock()
			order = append(order, bytes.Contains(forward.Body, []byte("second")))
			return len(order) == 1
		}
		f.Refuse.Store(&refuse)
		f.c.Send(append(servertest.Encode("GET", "{k}first"), servertest.Encode("GET", "{k}second")...))
		f.c.Next("nil")
		f.c.Next("nil")
		mu.Lock()
		defer mu.Unlock()
		if len(order) < 3 || order[1] {
			t.Errorf("the second read has overtaken the first: %v", order)
		}
	})
}

// hardenedStore counts the commits that are synced whatever the durability policy says.
type hardenedStore struct {
	cluster.Store
	count *atomic.Int64
}

type countedCommit struct {
	object.Commit
	count *atomic.Int64
}

func (c countedCommit) HardenApart() object.Commit {
	c.count.Add(1)
	return c.Commit.HardenApart()
}

func (c countedCommit) Harden() object.Commit {
	c.count.Add(1)
	return c.Commit.Harden()
}

func (s hardenedStore) Apply(ws []object.Write) (object.Commit, error) {
	c, err := s.Store.Apply(ws)
	return countedCommit{c, s.count}, err
}

func (s hardenedStore) ApplyFreeing(ws []object.Write) (object.Commit, error) { return s.Apply(ws) }

func (s hardenedStore) DropRange(lo, hi []byte, ws []object.Write) (object.Commit, error) {
	c, err := s.Store.DropRange(lo, hi, ws)
	return countedCommit{c, s.count}, err
}

func TestStandaloneSyncsLinearWrites(t *testing.T) {
	var count atomic.Int64
	c := servertest.NewServerOver(t, func(s *servertest.FailingStore) cluster.Store { return hardenedStore{s, &count} }).DialCluster()
	for _, story := range [][]string{
		{"SET k v"}, {"DEL k"}, {"MSET a 1 b 2"}, {"MULTI", "INCR a", "INCR b", "EXEC"},
		{"EVAL redis.call('incr','a');redis.call('incr','b') 0"}, {"FLUSHALL"},
	} {
		for level, want := range map[string]int64{"QUORUM": 0, "LINEAR": 1} {
			wantEach(c, []exchange{{"AT ONE SET k old", "OK"}, {"CONSISTENCY " + level, "OK"}})
			count.Store(0)
			for _, words := range story {
				if reply := c.Do(strings.Fields(words)...); reply.Kind == resp.KindError {
					t.Fatalf("%s: %s", words, reply.Str)
				}
			}
			if got := count.Load(); got != want {
				t.Errorf("%q at %s: %d syncs, want %d", story, level, got, want)
			}
		}
	}
}

// The write is acknowledged, but its primary dies before any other node has its rows.
func TestSettleTurnsEntriesIntoRows(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		homes, _ := w.ReplicasOf("k")
		primary, survivor := w.Servers[homes[0]], w.Servers[homes[2]]
		lose := func(from, _ object.NodeID, m peerwire.Message) bool {
			return from == object.NodeID(homes[0]+1) && isMessage[*peerwire.Write](m)
		}
		w.Lose.Store(&lose)
		primary.DialForward().Want("OK", "AT", "LINEAR", "SET", "k", "v")
		w.Kill(homes[0], 2)
		if unreachable, err := w.Nodes[homes[2]].SettleTransactions(t.Context()); unreachable != 0 || err != nil {
			t.Fatalf("%d partitions without a majority, %v", unreachable, err)
		}
		w.Kill(homes[1], 3)
		survivor.DialForward().Want(`"v"`, "AT", "ONE", "GET", "k")
		if unreachable, err := w.Nodes[homes[2]].SettleTransactions(t.Context()); unreachable != w.Ring.Partitions() || err != nil {
			t.Errorf("alone: %d partitions without a majority, %v", unreachable, err)
		}
	})
}

// entryWatch records the entries that the nodes of a cluster propose.
type entryWatch struct {
	mu     sync.Mutex
	seen   map[object.Stamp]bool
	synced []bool // of the entries since the last take
}

func (w *entryWatch) lose(_, _ object.NodeID, m peerwire.Message) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, e := range entriesOf(m) {
		if !w.seen[e.Stamp] {
			w.seen[e.Stamp], w.synced = true, append(w.synced, e.Sync)
		}
	}
	return false
}

// entriesOf returns the entries that a message brings, from their leader or from their coordinator.
func entriesOf(m peerwire.Message) (entries []*peerwire.Entry) {
	switch m := m.(type) {
	case *peerwire.Accept:
		return m.Entries
	case *peerwire.MultiStep:
		for _, s := range m.Steps {
			if s.Entry != nil {
				entries = append(entries, s.Entry)
			}
		}
	}
	return entries
}

func (w *entryWatch) take() (synced []bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	synced, w.synced = w.synced, nil
	return synced
}

// Each pipeline runs at every node, so it is evaluated both with and without a forward.
func TestOnlyDivisibleTransactionsAreSynced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, watch := servertest.NewCluster(t, 3, 3), entryWatch{seen: map[object.Stamp]bool{}}
		w.Lose.Store(new(watch.lose))
		run := func(pipeline string, want bool) {
			t.Helper()
			for node, s := range w.Servers {
				c, commands := dialAnyReplica(s), strings.Split(pipeline, " | ")
				var request []byte
				for _, words := range commands {
					request = append(request, servertest.Encode(strings.Fields(words)...)...)
				}
				c.Send(request)
				for range commands {
					if reply, err := c.Read(); err != nil || reply.Kind == resp.KindError {
						t.Fatalf("%s: %s, %v", pipeline, reply.Str, err)
					}
				}
				if got := watch.take(); len(got) == 0 || slices.Contains(got, !want) {
					t.Errorf("%s at node %d: the entries are synced %v, want %t", pipeline, node, got, want)
				}
			}
		}
		run("MULTI | DECR a | INCR b | EXEC", true)
		run("MULTI | DECR {a}1 | INCR {a}2 | EXEC", true)
		run("MULTI | HINCRBY h x -1 | HINCRBY h y 1 | EXEC", true)
		run("MULTI | HINCRBY h x 1 | EXPIRE h 1000 | EXEC", true)
		run("EVAL redis.call('decr','a');redis.call('incr','b') 0", true)
		run("MSET {a}1 1 {a}2 2", true)
		run("RPUSH list 1 2 3 4 5 6", false)
		run("RPOPLPUSH list other", true)
		run("RPOPLPUSH list {list}2", true)
		run("INCR a | INCR b | INCR {a}1", false)
		run("RPUSH list 1 | RPUSH list 2 | RPUSH list 3", false)
		run("MULTI | GET b | INCR a | EXEC", false)
		run("EVAL redis.call('incr','a');redis.call('expire','a',1000) 1 a", false)
	})
}

// A follower answers a push that neither other replica has stored. A command at the leader must see it even so.
func TestCommandsAtTheLeaderAwaitAnsweredEntries(t *testing.T) {
	t.Parallel()
	for _, c := range []exchange{
		{"LLEN k", ":1"}, {"AT LINEAR LLEN k", ":1"}, {"EXISTS k other", ":1"}, {"DBSIZE", ":1"}, {"KEYS *", `["k"]`}, {"DEL k", ":1"},
		{"BLPOP k 0", `["k" "a"]`}, {"AT ONE RPUSH k b", ":2"}, {"AT LINEAR EVAL_RO return(redis.call('llen','k')) 1 {k}2", ":1"},
	} {
		servertest.RunVirtual(t, c.words, func(t *testing.T) {
			w := servertest.NewCluster(t, 3, 3)
			homes, _ := w.ReplicasOf("k")
			leader, follower := w.Servers[homes[0]].DialForward(), w.Servers[homes[2]].DialForward()
			var repeats atomic.Int32 // of the Accept, to the second replica
			w.Lose.Store(new(func(_, to object.NodeID, m peerwire.Message) bool {
				if isEntry(m) && to == object.NodeID(homes[1]+1) {
					return repeats.Add(1) <= 3
				}
				n := repeats.Load()
				return isMessage[*peerwire.Accepted](m) && n > 0 && n <= 3
			}))
			follower.Want(":1", "RPUSH", "k", "a")
			leader.Want(c.reply, strings.Fields(c.words)...)
		})
	}
}
