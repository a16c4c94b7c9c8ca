package server

import (
	"context"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/engine/testseed"
	"github.com/rondokv/rondo/resp"
)

// crowd runs fn for 12 clients at once, which are spread over all nodes.
func (w *town) crowd(fn func(i int, c *client)) {
	var clients sync.WaitGroup
	for i := range 12 {
		r := w.servers[i%len(w.servers)]
		c := r.dialForward()
		clients.Go(func() { fn(i, c) })
	}
	clients.Wait()
}

// transactions waits for the operations under way, since a follower can answer its client before the leader counts the commit.
func (w *town) transactions() (commits, batched uint64) {
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	for _, n := range w.nodes {
		if err := n.Drain(ctx); err != nil {
			w.t.Fatal(err)
		}
		s := n.Stats()
		commits, batched = commits+s.Commits, batched+s.Batched
	}
	return commits, batched
}

// exec runs lines in a MULTI, and returns the reply to EXEC.
func (c *client) exec(lines ...string) resp.Value {
	c.do("MULTI")
	for _, line := range lines {
		c.do(strings.Fields(line)...)
	}
	return c.do("EXEC")
}

// Increments by every kind of operation, of which some fail as a whole, each get a number of their own.
func TestBatchedIncrements(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const each = 40
		w := newBusyTown(t, 3, 3)
		var mu sync.Mutex
		var got []int64
		w.crowd(func(i int, c *client) {
			for round := range each {
				var v resp.Value
				switch (i + round) % 8 {
				case 0:
					v = c.do("INCR", "n")
				case 1:
					c.do("WATCH", "n")
					before, _ := strconv.ParseInt(c.do("GET", "n").Str, 10, 64)
					if v = c.exec("INCR n"); !v.IsNil() && v.Elems[0].Int != before+1 {
						t.Errorf("EXEC returns %s, though it has watched %d", show(v), before)
					}
				case 2:
					if v := c.do("EVAL", "redis.call('INCR', KEYS[1]) return #string.rep('x', 1e9)", "1", "n"); !v.IsError() {
						t.Errorf("a script over its limit returns %s", show(v))
					}
					continue
				case 3, 4:
					v = c.exec("INCR n")
				default:
					v = c.do("EVAL", "return redis.call('INCR', KEYS[1])", "1", "n")
				}
				if len(v.Elems) > 0 {
					v = v.Elems[0]
				}
				if v.IsError() {
					t.Errorf("client %d: %s", i, show(v))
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
		c := w.servers[0].dialForward()
		c.want(strconv.Quote(strconv.Itoa(len(got))), "GET", "n")
		if _, batched := w.transactions(); batched == 0 {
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
			run   func(c *client) resp.Value
			reply string
		}
		w, alone := newBusyTown(t, 3, 3), newRig(t)
		var mu sync.Mutex
		history := map[int64]done{}
		w.crowd(func(i int, c *client) {
			rnd := rand.New(rand.NewPCG(testseed.First(), uint64(i)))
			for range each {
				lines := []string{hotLine(rnd), hotLine(rnd), hotLine(rnd), hotLine(rnd)}
				run := func(c *client) resp.Value {
					return c.exec(append([]string{"INCR {q}n", "EXISTS " + keys}, lines...)...)
				}
				if rnd.IntN(2) == 0 {
					run = func(c *client) resp.Value {
						return c.do(slices.Concat([]string{"EVAL", hotScript, "8"}, strings.Fields(keys), lines)...)
					}
				}
				v := run(c)
				if len(v.Elems) == 0 {
					t.Errorf("%q: %s", lines, show(v))
					return
				}
				mu.Lock()
				history[v.Elems[0].Int] = done{run, show(v)}
				mu.Unlock()
			}
		})
		twin := alone.dialForward()
		for n := int64(1); n <= int64(12*each); n++ {
			d, ok := history[n]
			if !ok {
				t.Fatalf("no operation has got the number %d", n)
			}
			if want := show(d.run(twin)); d.reply != want {
				t.Fatalf("operation %d:\ngot  %s\nwant %s", n, d.reply, want)
			}
		}
		if _, batched := w.transactions(); batched == 0 {
			t.Error("nothing was batched")
		}
	})
}

func TestPlainTransactions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		r := w.servers[0]
		c := r.dialForward()
		for i, plain := range []bool{true, false} {
			r.configure(func(s *Settings) { s.PlainTransactions = plain })
			c.exec("INCR {k}a", "INCR {k}b")
			c.want("OK", "MSET", "{k}a", "1", "{k}b", "2")
			c.want(":2", "EVAL", "return redis.call('INCR', KEYS[1])", "1", "{k}a")
			if commits, _ := w.transactions(); commits != uint64(3*i) {
				t.Errorf("plain %v: %d commits through the register", plain, commits)
			}
		}
	})
}
