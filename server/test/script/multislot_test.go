package script_test

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster"
	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testseed"
)

// countSpans counts the spanning transactions of a cluster.
func countSpans(n *atomic.Int64) func(*server.Options) {
	return servertest.OnMultiSlot(func(*cluster.Call) { n.Add(1) })
}

func TestScriptsOverSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 5, 3)
		first := w.Servers[0].DialForward()
		first.Want(`"lib"`, "FUNCTION", "LOAD", "#!lua name=lib\n"+
			"redis.register_function('both', function(k) redis.call('incr', k[1]) return redis.call('incr', k[1] .. 'f') end)\n"+
			"redis.register_function{function_name='look', flags={'no-writes'}, callback=function(k) return redis.call('mget', k[1], k[1] .. 'f') end}")
		listener := w.Servers[1].DialForward()
		listener.Want(`["subscribe" "news" :1]`, "SUBSCRIBE", "news")
		for i, r := range w.Servers {
			for j, addr := range []string{r.ForwardAddr, r.ClusterAddr} {
				c, a, b := r.Dial(addr), fmt.Sprint("a", i, j), fmt.Sprint("b", i, j)
				run := func(reply, source string) {
					t.Helper()
					c.Want(reply, "EVAL", "local a, b = unpack(ARGV) "+source, "0", a, b)
				}
				run("[:1 :1]", "return {redis.call('incr', a), redis.call('incr', b)}")
				c.Want("[:2 :2]", "EVAL", "return {redis.call('incr', KEYS[1]), redis.call('incr', KEYS[2])}", "2", a, b)
				run(":3", "redis.call('incr', a) local ok, n = pcall(redis.call, 'incr', b) return n")
				run(":4", "redis.call('incr', a) return coroutine.wrap(function() return redis.pcall('incr', b) end)()")
				c.WantPrefix("-WRONGTYPE", "EVAL", "redis.call('incr', ARGV[1]) redis.call('incr', ARGV[2]) redis.call('lpop', ARGV[2])", "0", a, b)
				c.Want(`["5" "5"]`, "EVAL_RO", "return redis.call('mget', unpack(ARGV))", "0", a, b)
				c.WantPrefix("-ERR Write commands are not allowed", "EVAL_RO", "redis.call('mget', unpack(ARGV)) redis.call('del', ARGV[1])", "0", a, b)
				run(`["5" nil "x"]`, "local v = redis.call('get', a) redis.call('select', 3) redis.call('set', b, 'x') return {v, redis.call('get', a), redis.call('get', b)}")
				run(":1", "redis.call('select', 3) return redis.call('del', a, b)")
				run("nil", "redis.call('get', a) redis.call('publish', 'news', a) redis.call('get', b)")
				listener.Next(`["message" "news" "` + a + `"]`)
				run("nil", "redis.call('publish', 'news', b) redis.call('incr', a) redis.call('incr', b)")
				listener.Next(`["message" "news" "` + b + `"]`)

				c.Queue([]string{"EVAL", "return redis.call('incr', ARGV[1]) + redis.call('incr', ARGV[2])", "0", a, b}, []string{"EVAL", "return 7", "2", a, b})
				if reply := c.Do("EXEC"); j == 0 || !strings.HasPrefix(reply.Str, "MOVED") {
					if servertest.Show(reply) != "[:14 :7]" {
						t.Errorf("node %d: EXEC: %s", i+1, servertest.Show(reply))
					}
				}
			}
			c, key := r.DialForward(), fmt.Sprint("key", i)
			c.Want(":1", "FCALL", "both", "1", key)
			c.Want(`["1" "1"]`, "FCALL_RO", "look", "1", key)
			c.Want("OK", "WATCH", key)
			c.Queue([]string{"INCR", key}, []string{"FCALL", "both", "1", key}, []string{"GET", key})
			c.Want(`[:2 :2 "3"]`, "EXEC")
			c.Want("OK", "WATCH", key+"f")
			first.Want(":3", "INCR", key+"f")
			c.Queue([]string{"FCALL", "both", "1", key})
			c.Want("nilarray", "EXEC")
		}
		listener.Want(`["pong" ""]`, "PING")
	})
}

// Only the keys that a script touches decide whether it spans slots.
func TestScriptsSpanOnlyIfNeeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var spans atomic.Int64
		w := servertest.NewCluster(t, 3, 1, countSpans(&spans))
		c, here, there := w.Servers[0].DialForward(), w.TagAt(0), w.TagAt(1)
		const incr = "local n for _, key in ipairs(ARGV) do n = redis.call('incr', key) end return n"
		count := 0
		for _, step := range []struct {
			declared, touched []string
			spans             int64
		}{
			{nil, []string{there}, 0},
			{[]string{"no key", here, there}, []string{there}, 0},
			{[]string{there}, []string{here, there}, 1},
			{[]string{there}, []string{there}, 0},
			{[]string{here, there}, []string{there}, 1}, // it spanned the last time
			{[]string{here, there}, []string{there}, 0},
			{[]string{"no key"}, []string{there}, 1},
			{[]string{"no key"}, []string{there}, 0}, // it strayed the last time
			{[]string{there}, []string{there}, 0},
			{[]string{here}, []string{there}, 1},
		} {
			count++
			c.Want(":"+strconv.Itoa(count), append(append([]string{"EVAL", incr, strconv.Itoa(len(step.declared))}, step.declared...), step.touched...)...)
			if n := spans.Swap(0); n != step.spans {
				t.Errorf("step %d has taken %d spanning transactions", count, n)
			}
		}
		direct := w.Servers[0].DialCluster()
		direct.WantPrefix("-MOVED", "EVAL", incr, "1", there, there)
		direct.Queue([]string{"EVAL", incr, "1", here, there})
		direct.Want("[:11]", "EXEC")
		direct.Want(":12", "EVAL", incr, "2", there, here, there)

		w.Kill(2, 2)
		c.Want(":13", "EVAL", incr, "3", w.TagAt(2), here, there, here, there)
		c.Want(":14", "EVAL", incr, "3", w.TagAt(2), here, there, here, there)
	})
}

// The commands of a pipeline keep their order around a script whose slots are not known in advance.
func TestPipelineWaitsForScripts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		c := w.Servers[0].DialForward()
		var in []byte
		for i := range 20 {
			key := strconv.Itoa(i)
			in = append(in, servertest.Encode("SET", "b"+key, "1")...)
			in = append(in, servertest.Encode("EVAL", "redis.call('incr', KEYS[1]) return redis.call('incr', ARGV[1])", "1", "a"+key, "b"+key)...)
			in = append(in, servertest.Encode("INCR", "b"+key)...)
		}
		c.Send(in)
		for range 20 {
			c.Next("OK")
			c.Next(":2")
			c.Next(":3")
		}

		listener := w.Servers[0].DialForward()
		listener.Want(`["subscribe" "news" :1]`, "SUBSCRIBE", "news")
		c.Send(append(servertest.Encode("EVAL", "redis.call('del', 'a', 'b') redis.call('publish', 'news', 1)", "0"), servertest.Encode("EVAL", "redis.call('publish', 'news', 2)", "0")...))
		listener.Next(`["message" "news" "1"]`)
		listener.Next(`["message" "news" "2"]`)
	})
}

// Scripts on the same keys run in batches. Some of them stay in one slot, and the others leave it.
func TestScriptsMoveMoney(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewBusyCluster(t, 3, 3)
		const move = "redis.call('decr', KEYS[1]) redis.call('hincrby', ARGV[1], 'in', 1) return redis.call('zincrby', ARGV[1] .. 'z', 1, 'in')"
		const sum = "local all = 0 for _, to in ipairs(ARGV) do all = all + (redis.call('hget', to, 'in') or 0) + (redis.call('zscore', to .. 'z', 'in') or 0) end " +
			"return all + 2 * (redis.call('get', '{bank}') or 0)"
		accounts := []string{"{bank}own", "left", "right"}
		var clients sync.WaitGroup
		for i := range 12 {
			r := w.Servers[i/4]
			c, to := r.DialForward(), accounts[i%3]
			clients.Go(func() {
				for round := range 15 {
					words := []string{"EVAL", move, "1", "{bank}", to}
					if round%2 == 0 {
						words = []string{"EVAL", move, "2", "{bank}", to, to}
					}
					if reply := c.Do(words...); reply.IsError() {
						t.Error(reply.Str)
					}
					if round%5 == 0 {
						c.Want(":0", append([]string{"EVAL_RO", sum, "0"}, accounts...)...)
					}
				}
			})
		}
		clients.Wait()
		c := w.Servers[0].DialForward()
		c.Want(`"-180"`, "GET", "{bank}")
		for _, to := range accounts {
			c.Want(`"60"`, "HGET", to, "in")
			c.Want(`"60"`, "ZSCORE", to+"z", "in")
		}
	})
}

func TestScriptWithManyUndeclaredKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		c := w.Servers[0].DialForward()
		keys := testseed.Size(2000, 400)
		c.Want(fmt.Sprint(":", keys), "EVAL", fmt.Sprintf("local n = 0 for i = 1, %d do n = n + redis.call('incr', 'k' .. i) end return n", keys), "0")
		c.Want(`["1" "1" nil]`, "MGET", "k1", fmt.Sprint("k", keys), fmt.Sprint("k", keys+1))
	})
}

// spanLines are commands on large collections. K and L stand for keys, # for a number below 600, and % for one below 10.
var spanLines = map[string][]string{
	"list": {
		"RPUSH K a# b#", "LPUSH K c#", "LPOP K %", "RPOP K", "LINDEX K #", "LINDEX K -#", "LRANGE K 3# 3#", "LRANGE K -% -1", "LSET K # s", "LLEN K", "LTRIM K % -1%",
		"LMOVE K L LEFT RIGHT", "LPOS K m#", "LREM K 1 m#", "LINSERT K BEFORE m# i", "LMPOP 2 K L RIGHT COUNT 2", "SORT K ALPHA LIMIT # 2",
	},
	"zset": {
		"ZADD K # m#", "ZINCRBY K # m#", "ZREM K m# m#", "ZRANK K m#", "ZREVRANK K m#", "ZRANGE K 3% 4% WITHSCORES", "ZRANGE K -1% -%", "ZCOUNT K # #", "ZCARD K",
		"ZRANGEBYSCORE K # +inf LIMIT % 3", "ZREVRANGEBYSCORE K # -inf LIMIT # 2", "ZPOPMIN K %", "ZPOPMAX K", "ZREMRANGEBYRANK K 2% 2%", "ZREMRANGEBYSCORE K 1% 1%",
		"ZSCORE K m#", "ZINTERCARD 2 K L", "ZUNIONSTORE K 2 K L AGGREGATE MAX", "ZRANDMEMBER K %",
	},
	"hash": {"HSET K m# #", "HINCRBY K m# %", "HINCRBYFLOAT K m# 0.5", "HDEL K m# m#", "HGET K m#", "HLEN K", "HEXISTS K m#", "HSETNX K m# 1", "HRANDFIELD K %", "HKEYS K"},
	"set":  {"SADD K m# n#", "SREM K m#", "SMOVE K L m#", "SCARD K", "SISMEMBER K m#", "SINTERCARD 2 K L", "SUNIONSTORE K K L", "SRANDMEMBER K %", "SRANDMEMBER K -%", "SMEMBERS K"},
	"stream": {
		"XADD K 1##-1 f #", "XLEN K", "XRANGE K # + COUNT 3", "XREVRANGE K # - COUNT 2", "XDEL K #-1", "XTRIM K MAXLEN 5%%", "XTRIM K MINID %%", "XREAD COUNT 2 STREAMS K L # #",
		"XREADGROUP GROUP g c% COUNT % STREAMS K >", "XACK K g %%-1", "XPENDING K g", "XAUTOCLAIM K g c% 0 0 COUNT 2 JUSTID",
	},
	"string": {"SETRANGE K #%% x#", "GETRANGE K 2%%%0 2%%%9", "APPEND K #", "STRLEN K", "SETBIT K ## 1", "GETBIT K ##", "BITCOUNT K", "BITPOS K 1 #%%", "BITOP OR K K L"},
}

const fillSpan = `local kind, key = ARGV[1], KEYS[1]
if kind == 'string' then redis.call('set', key, string.rep('s', 30000)) return redis.call('setrange', key, 7, 'paged') end
for i = 1, 600 do
  if kind == 'list' then redis.call('rpush', key, 'm' .. i)
  elseif kind == 'zset' then redis.call('zadd', key, i, 'm' .. i)
  elseif kind == 'hash' then redis.call('hset', key, 'm' .. i, i)
  elseif kind == 'set' then redis.call('sadd', key, 'm' .. i)
  else redis.call('xadd', key, i .. '-1', 'f', i) end
end
if kind == 'stream' then redis.call('xgroup', 'create', key, 'g', 0) end`

// runLines runs each argument as a command. Of random picks and unordered replies it returns the length, and of long strings a hash.
const runLines = `local replies = {}
for i, line in ipairs(ARGV) do
  local words = {}
  for word in line:gmatch('%S+') do words[#words + 1] = word end
  local reply = redis.pcall(unpack(words))
  if words[1]:find('RAND') or words[1] == 'HKEYS' or words[1] == 'SMEMBERS' then reply = #reply end
  if type(reply) == 'string' and #reply > 100 then reply = redis.sha1hex(reply) end
  replies[i] = reply
end
return replies`

func spanLine(rnd *rand.Rand, kind string) string {
	keys := []string{kind + "A", kind + "B", kind + "C"}
	rnd.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
	words := strings.Fields(spanLines[kind][rnd.IntN(len(spanLines[kind]))])
	for i, word := range words {
		for strings.Contains(word, "#") {
			word = strings.Replace(word, "#", strconv.Itoa(rnd.IntN(600)), 1)
		}
		for strings.Contains(word, "%") {
			word = strings.Replace(word, "%", strconv.Itoa(1+rnd.IntN(9)), 1)
		}
		switch words[i] = word; word {
		case "K":
			words[i] = keys[0]
		case "L":
			words[i] = keys[1]
		}
	}
	return strings.Join(words, " ")
}

// Scripts on large collections of several slots get the replies that a standalone node gives, and leave the same data for plain commands.
func TestSpanningScriptsAreStandaloneScripts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, alone := servertest.NewCluster(t, 4, 3), servertest.NewServer(t)
		twin := alone.DialForward()
		const behind = 4 // this node misses some writes, and is a primary again afterwards
		lose := func(_, to object.NodeID, m peerwire.Message) bool {
			return servertest.RowsIn(m) > 0 && to == behind && w.HeldDown.Load() == behind
		}
		w.Lose.Store(&lose)
		var clients []*servertest.Client
		for _, r := range w.Servers[:behind-1] {
			clients = append(clients, r.DialForward())
		}
		for _, kind := range []string{"list", "zset", "hash", "set", "stream", "string"} {
			rnd := rand.New(rand.NewPCG(testseed.First(), 5))
			both := func(words ...string) bool {
				got, want := servertest.Show(clients[rnd.IntN(len(clients))].Do(words...)), servertest.Show(twin.Do(words...))
				if got != want {
					t.Errorf("%s: %q\ngot  %.2000s\nwant %.2000s", kind, words[3:], got, want)
				}
				return got == want
			}
			for _, key := range []string{"A", "B", "C"} {
				both("EVAL", fillSpan, "1", kind+key, kind)
			}
			for round := range testseed.Size(30, 8) {
				w.HeldDown.Store(uint64(round / 5 % 2 * behind))
				words := []string{"EVAL", runLines, "0"}
				if round%2 == 0 {
					words = []string{"EVAL", runLines, "2", kind + "A", kind + "B"}
				}
				for range 1 + rnd.IntN(8) {
					words = append(words, spanLine(rnd, kind))
				}
				if !both(words...) || !both("EVAL", runLines+" ", "0", spanLine(rnd, kind)) {
					break
				}
			}
			w.HeldDown.Store(0)
		}
	})
}

// Each member that a script pops at random is moved exactly once.
func TestSpanningScriptPicksAtRandom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 4, 3)
		c := w.Servers[0].DialForward()
		c.Do("EVAL", fillSpan, "1", "from", "set")
		const move = "for i = 1, 5 do redis.call('sadd', KEYS[2], unpack(redis.call('spop', KEYS[1], 12))) end " +
			"return redis.call('sismember', KEYS[1], redis.call('srandmember', KEYS[2]))"
		for range 10 {
			c.Want(":0", "EVAL", move, "2", "from", "to")
		}
		c.Want(":0", "EXISTS", "from")
		c.Want(":600", "SCARD", "to")
	})
}

// A script comes to its end although each evaluation could name other keys.
func TestSpanningScriptNamesKeysByChance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, _ := servertest.NewClusterWithClock(t, 3, func(o *server.Options) { o.Settings.Transactions.Keys = 40 })
		c := w.Servers[0].DialForward()
		c.Do("EVAL", fillSpan, "1", "from", "set")
		for _, name := range []string{
			"redis.call('spop', KEYS[1])", "redis.call('srandmember', KEYS[1])", "math.random(1e9)", "table.concat(redis.call('time'))", "redis.call('xadd', KEYS[2], '*', 'f', 'v')",
		} {
			const slow = " redis.call('info', 'persistence') " // the clock moves between two evaluations
			key := c.Do("EVAL", "redis.call('exists', KEYS[1], KEYS[2]) local key = 'job:' .. "+name+slow+"redis.call('set', key, 1) return key", "2", "from", "log")
			if key.IsError() {
				t.Errorf("%s: %s", name, key.Str)
				continue
			}
			c.Want(":1", "DEL", key.Str)
		}
	})
}

// The client's node does not hear of all changes of the keys that a spanning script has read, so the client must keep no copies.
func TestSpanningScriptIsTracked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 1)
		c := w.Servers[0].DialRESP3(w.Servers[0].ForwardAddr)
		c.Want("OK", "CLIENT", "TRACKING", "ON")
		c.Do("MULTI")
		c.Do("EVAL", "return #redis.call('mget', unpack(ARGV))", "0", w.TagAt(1), w.TagAt(2))
		c.Want("[:2]", "EXEC")
		for _, key := range []string{w.TagAt(1), w.TagAt(2)} {
			c.Next(`["invalidate" ["` + key + `"]]`)
		}
	})
}

func TestKillSpanningScript(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var spans atomic.Int64
		w := servertest.NewCluster(t, 3, 3, countSpans(&spans))
		c, other := w.Servers[0].DialForward(), w.Servers[1].DialForward()
		c.Send(servertest.Encode("EVAL", "for i = 1, 1e9 do redis.call('set', 'k' .. i % 50, 1) for j = 1, 1e5 do end end", "0"))
		ended := make(chan resp.Value, 1)
		go func() {
			reply, _ := c.Read() // an error leaves the reply empty
			ended <- reply
		}()
		for len(ended) == 0 && (spans.Load() == 0 || other.Do("SCRIPT", "KILL").IsError()) { // no sleep would end while the script runs
			runtime.Gosched()
		}
		if got := servertest.Show(<-ended); got != "-ERR Error running script: Script killed by user with SCRIPT KILL. Nothing was written" {
			t.Errorf("the script returns %s", got)
		}
		other.Want(":0", "EVAL", "return redis.call('del', 'k1', 'k2')", "0")
	})
}

// A primary that finds a key of another slot does not ask its replicas first.
func TestScriptLeavesWithoutGathering(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reads, before atomic.Int64
		w := servertest.NewCluster(t, 3, 3, servertest.OnMultiSlot(func(*cluster.Call) { before.Store(reads.Load()) }))
		count := func(_, _ object.NodeID, m peerwire.Message) bool {
			if _, ok := m.(*peerwire.Read); ok {
				reads.Add(1)
			}
			return false
		}
		w.Lose.Store(&count)
		w.Servers[0].DialForward().Want(":1", "EVAL", "redis.call('incr', KEYS[1]) return redis.call('incr', 'b')", "1", w.TagAt(1))
		if before.Load() > 0 || reads.Load() == 0 {
			t.Errorf("%d of %d reads came before the spanning transaction", before.Load(), reads.Load())
		}
	})
}
