package cluster_test

import (
	"context"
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

	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testseed"
)

// crowd runs fn for 12 clients at once, which are spread over all nodes.
func crowd(w *servertest.Cluster, fn func(i int, c *servertest.Client)) {
	var clients sync.WaitGroup
	for i := range 12 {
		r := w.Servers[i%len(w.Servers)]
		c := r.DialForward()
		clients.Go(func() { fn(i, c) })
	}
	clients.Wait()
}

// countTransactions waits for the operations under way, since a follower can answer its client before the leader counts the commit.
func countTransactions(w *servertest.Cluster) (commits, batched uint64) {
	ctx, cancel := context.WithTimeout(w.T.Context(), time.Minute)
	defer cancel()
	for _, n := range w.Nodes {
		if err := n.Drain(ctx); err != nil {
			w.T.Fatal(err)
		}
		s := n.Stats()
		commits, batched = commits+s.Commits, batched+s.Batched
	}
	return commits, batched
}

// Increments by every kind of operation, of which some fail as a whole, each get a number of their own.
func TestBatchedIncrements(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const each = 40
		w := servertest.NewBusyCluster(t, 3, 3)
		var mu sync.Mutex
		var got []int64
		crowd(w, func(i int, c *servertest.Client) {
			for round := range each {
				var v resp.Value
				switch (i + round) % 8 {
				case 0:
					v = c.Do("INCR", "n")
				case 1:
					c.Do("WATCH", "n")
					before, _ := strconv.ParseInt(c.Do("GET", "n").Str, 10, 64)
					if v = c.Exec("INCR n"); !v.IsNil() && v.Elems[0].Int != before+1 {
						t.Errorf("EXEC returns %s, though it has watched %d", servertest.Show(v), before)
					}
				case 2:
					if v := c.Do("EVAL", "redis.call('INCR', KEYS[1]) return #string.rep('x', 1e9)", "1", "n"); !v.IsError() {
						t.Errorf("a script over its limit returns %s", servertest.Show(v))
					}
					continue
				case 3, 4:
					v = c.Exec("INCR n")
				default:
					v = c.Do("EVAL", "return redis.call('INCR', KEYS[1])", "1", "n")
				}
				if len(v.Elems) > 0 {
					v = v.Elems[0]
				}
				if v.IsError() {
					t.Errorf("client %d: %s", i, servertest.Show(v))
				} else if !v.IsNil() {
					mu.Lock()
					got = append(got, v.Int)
					mu.Unlock()
				}
			}
		})
		slices.Sort(got)
		for i, n := range got {
			if n != int64(i+1) {
				t.Fatalf("reply %d of %d is %d", i+1, len(got), n)
			}
		}
		c := w.Servers[0].DialForward()
		c.Want(strconv.Quote(strconv.Itoa(len(got))), "GET", "n")
		if _, batched := countTransactions(w); batched == 0 {
			t.Error("nothing was batched")
		}
	})
}

// hotLine returns a command on the keys of a job queue. Its reply depends only on the commands before it.
func hotLine(rnd *rand.Rand) string {
	lines := []string{
		"LPUSH {q}l # #", "RPOPLPUSH {q}l {q}m", "LPOP {q}m 2", "LREM {q}m 1 #", "LRANGE {q}l 1 3", "LLEN {q}l", "LTRIM {q}l 0 150",
		"ZADD {q}z # # # #", "ZPOPMIN {q}z", "ZRANGEBYSCORE {q}z # +inf LIMIT 0 2", "ZRANK {q}z #", "ZREM {q}z #", "ZCARD {q}z",
		"HSET {q}h # #", "HINCRBY {q}h # 1", "HDEL {q}h #", "HLEN {q}h", "SADD {q}s # #", "SREM {q}s #", "SCARD {q}s",
		"XADD {q}x MAXLEN 50 1-* f #", "XREVRANGE {q}x + - COUNT 2", "XLEN {q}x", "SET {q}v # NX PX 900000", "DELEX {q}v IFNE #",
	}
	line := lines[rnd.IntN(len(lines))]
	for strings.Contains(line, "#") {
		line = strings.Replace(line, "#", strconv.Itoa(rnd.IntN(300)), 1)
	}
	return line
}

// hotScript runs its arguments as commands, and then writes a key that it has not declared.
const hotScript = `local all = {redis.call('INCR', KEYS[1])}
for _, line in ipairs(ARGV) do
	local args = {}
	for word in line:gmatch('%S+') do args[#args+1] = word end
	all[#all+1] = redis.call(unpack(args))
end
all[#all+1] = redis.call('HINCRBY', '{q}job' .. all[1] % 40, 'runs', 1)
return all`

// Each operation begins with an INCR, which shows its place in the order. A standalone node then runs them in that order.
func TestBatchesAreSerial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		each, keys := testseed.Size(40, 15), "{q}n {q}l {q}m {q}z {q}h {q}s {q}x {q}v"
		type done struct {
			run   func(c *servertest.Client) resp.Value
			reply string
		}
		w, alone := servertest.NewBusyCluster(t, 3, 3), servertest.NewServer(t)
		var mu sync.Mutex
		history := map[int64]done{}
		crowd(w, func(i int, c *servertest.Client) {
			rnd := rand.New(rand.NewPCG(testseed.First(), uint64(i)))
			for range each {
				lines := []string{hotLine(rnd), hotLine(rnd), hotLine(rnd), hotLine(rnd)}
				run := func(c *servertest.Client) resp.Value {
					return c.Exec(append([]string{"INCR {q}n", "EXISTS " + keys}, lines...)...)
				}
				if rnd.IntN(2) == 0 {
					run = func(c *servertest.Client) resp.Value {
						return c.Do(slices.Concat([]string{"EVAL", hotScript, "8"}, strings.Fields(keys), lines)...)
					}
				}
				v := run(c)
				if len(v.Elems) == 0 {
					t.Errorf("%q: %s", lines, servertest.Show(v))
					return
				}
				mu.Lock()
				history[v.Elems[0].Int] = done{run, servertest.Show(v)}
				mu.Unlock()
			}
		})
		twin := alone.DialForward()
		for n := int64(1); n <= int64(12*each); n++ {
			d, ok := history[n]
			if !ok {
				t.Fatalf("no operation has got the number %d", n)
			}
			if want := servertest.Show(d.run(twin)); d.reply != want {
				t.Fatalf("operation %d:\ngot  %s\nwant %s", n, d.reply, want)
			}
		}
		if _, batched := countTransactions(w); batched == 0 {
			t.Error("nothing was batched")
		}
	})
}

func TestOnlyAMajorityUsesTheRegister(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		c := w.Servers[0].DialForward()
		for i, level := range []string{"ONE", "QUORUM"} {
			c.Want("OK", "CONSISTENCY", level)
			c.Exec("INCR {k}a", "INCR {k}b")
			c.Want("OK", "MSET", "{k}a", "1", "{k}b", "2")
			c.Want(":2", "EVAL", "return redis.call('INCR', KEYS[1])", "1", "{k}a")
			if commits, _ := countTransactions(w); commits != uint64(3*i) {
				t.Errorf("%s: %d commits through the register", level, commits)
			}
		}
	})
}

// hotKey queues commands at the primary of the hash tag {q}, behind a write of {q}a that cannot commit yet.
type hotKey struct {
	*servertest.Cluster
	primary int
	stalled atomic.Bool
}

func newHotKey(t *testing.T, replicas int) *hotKey {
	h := &hotKey{Cluster: servertest.NewCluster(t, 3, replicas)}
	h.client().Want(":1", "INCR", "{q}warm")
	for i, n := range h.Nodes {
		if n.Stats().Ballots > 0 {
			h.primary = i
		}
	}
	return h
}

func (h *hotKey) client() *servertest.Client { return h.Servers[h.primary].DialForward() }

// stall begins the write that locks {q}a. Its Accepts are lost until resume.
func (h *hotKey) stall() {
	h.Lose.Store(new(func(_, _ object.NodeID, m peerwire.Message) bool {
		accept, ok := m.(*peerwire.Accept)
		if ok && len(accept.Entries) > 0 {
			h.stalled.Store(true)
		}
		return ok
	}))
	h.client().Send(servertest.Encode("INCR", "{q}a"))
	servertest.Eventually(h.T, "the first Accept", h.stalled.Load)
}

func (h *hotKey) resume() { h.Lose.Store(nil) }

// queue sends a command, and returns when the command waits for its keys.
func (h *hotKey) queue(c *servertest.Client, line string) {
	before := h.Nodes[h.primary].Stats().LockWaits
	c.Send(servertest.Encode(strings.Fields(line)...))
	servertest.Eventually(h.T, "the wait of "+line, func() bool { return h.Nodes[h.primary].Stats().LockWaits > before })
}

func TestWaitingOperationsShareABatch(t *testing.T) {
	for _, c := range []struct {
		name           string
		replicas       int
		lines, replies string
	}{
		{"different keys", 3, "RENAME {q}a {q}b|RENAME {q}b {q}c|INCR {q}c|INCR {q}a", "OK|OK|:2|:1"},
		{"plain writes and reads", 3, "GET {q}a|SET {q}a 7|INCR {q}a|GET {q}a|DEL {q}a|EXISTS {q}a", `"1"|OK|:8|"8"|:1|:0`},
		{"only reads", 3, "GET {q}a|STRLEN {q}a", `"1"|:1`},
		{"ALL", 3, "AT ALL INCR {q}a|AT ALL INCR {q}a", ":2|:3"},
		{"two replicas", 2, "INCR {q}a|INCR {q}a", ":2|:3"},
	} {
		servertest.RunVirtual(t, c.name, func(t *testing.T) {
			h := newHotKey(t, c.replicas)
			h.stall()
			var clients []*servertest.Client
			for line := range strings.SplitSeq(c.lines, "|") {
				clients = append(clients, h.client())
				h.queue(clients[len(clients)-1], line)
			}
			h.resume()
			for i, reply := range strings.Split(c.replies, "|") {
				clients[i].Next(reply)
			}
			if commits, batched := countTransactions(h.Cluster); commits > 3 || int(batched) != len(clients) {
				t.Errorf("%d commits and %d batched operations, want at most 3 and %d", commits, batched, len(clients))
			}
		})
	}
}

// A client with NOLOOP gets an invalidation only for the key that another member of its batch has changed too.
func TestNoLoopInABatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHotKey(t, 3)
		c, other := h.client(), h.client()
		c.Do("HELLO", "3")
		c.Want("OK", "CLIENT", "TRACKING", "ON", "NOLOOP")
		c.Do("MGET", "{q}own", "{q}shared")
		h.stall()
		h.queue(c, "MSET {q}a 5 {q}own 1 {q}shared 1")
		h.queue(other, "INCR {q}shared")
		h.resume()
		other.Next(":2")
		if _, batched := countTransactions(h.Cluster); batched != 2 {
			t.Errorf("%d operations were batched, want 2", batched)
		}
		c.Send(servertest.Encode("PING"))
		var got []string
		for !slices.Contains(got, "PONG") {
			v, err := c.Read()
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, servertest.Show(v))
		}
		if all := strings.Join(got, " "); !strings.Contains(all, "{q}shared") || strings.Contains(all, "{q}own") {
			t.Errorf("the client has got %s, want an invalidation of only {q}shared", all)
		}
	})
}

// The commands of a pipeline share their commits, and the replicas compare no elements for them.
func TestStreamPipelineGathersOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const entries = 300
		h := newHotKey(t, 3)
		c := h.client()
		c.Want("OK", "XGROUP", "CREATE", "{q}s", "g", "$", "MKSTREAM")
		var parts atomic.Int64
		h.Lose.Store(new(func(_, _ object.NodeID, m peerwire.Message) bool {
			if read, ok := m.(*peerwire.Read); ok {
				parts.Add(int64(len(read.Keys[0].Runs) + len(read.Keys[0].Elements)))
			}
			return false
		}))
		c.Send(slices.Repeat(servertest.Encode("XADD", "{q}s", "MAXLEN", "200", "*", "f", "v"), entries))
		for range entries {
			if v, err := c.Read(); err != nil || v.IsError() {
				t.Fatal(servertest.Show(v), err)
			}
		}
		if v := c.Do("XREADGROUP", "GROUP", "g", "c", "STREAMS", "{q}s", ">"); len(v.Elems[0].Elems[1].Elems) != 200 {
			t.Errorf("the group gets %d entries, want 200", len(v.Elems[0].Elems[1].Elems))
		}
		if commits, _ := countTransactions(h.Cluster); commits > entries/10 || parts.Load() > 0 {
			t.Errorf("%d commits, and %d ranges or elements compared; want at most %d, and none", commits, parts.Load(), entries/10)
		}
	})
}

// Of the clients that add the same item, exactly one learns that it was new.
func TestAFilterGrowsUnderManyClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 60
		w := servertest.NewBusyCluster(t, 3, 3)
		var added atomic.Int64
		crowd(w, func(i int, c *servertest.Client) {
			for j := range n {
				v := c.Do("BF.INSERT", "f", "CAPACITY", "2", "ITEMS", fmt.Sprint(i%4, ":", j))
				if len(v.Elems) != 1 {
					t.Error(servertest.Show(v))
					return
				}
				added.Add(v.Elems[0].Int)
			}
		})
		if card := w.Servers[0].DialForward().Do("BF.CARD", "f").Int; added.Load() != 4*n || card != 4*n {
			t.Errorf("%d items were new, and the filter counts %d", added.Load(), card)
		}
	})
}
