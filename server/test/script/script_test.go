package script_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
	"github.com/rondokv/rondo/server/script"
	"github.com/rondokv/rondo/test/servertest"
)

// TestScriptGolden compares scripts with the replies that redis-server 7.0.15 gave to them. Where Rondo follows Redis 7.4, as in
// doubles and blocking pops, the replies are those of 7.4.7.
func TestScriptGolden(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t)
		c := r.DialForward()
		file, err := os.Open("../../script/testdata/golden.jsonl")
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = file.Close() }()
		lines, compared := bufio.NewScanner(file), 0
		lines.Buffer(nil, 1<<20)
		for lines.Scan() {
			var g struct{ Script, Reply string }
			if err := json.Unmarshal(lines.Bytes(), &g); err != nil {
				t.Fatal(err)
			}
			for _, words := range [][]string{{"DEL", "a", "h", "k1", "nx", "s", "st"}, {"SET", "s", "v"}, {"HSET", "h", "a", "1"}, {"SADD", "st", "x"}} {
				c.Do(words...)
			}
			reply := c.Do("EVAL", latin1(g.Script), "0")
			if got := string(reply.AppendTo(nil, 2)); got != latin1(g.Reply) {
				t.Errorf("%s\ngot  %q\nwant %q", g.Script, got, latin1(g.Reply))
			}
			compared++
		}
		if err := lines.Err(); err != nil || compared < 300 {
			t.Fatalf("%d scripts compared, %v", compared, err)
		}
	})
}

// latin1 makes a byte of each character.
func latin1(s string) string {
	b := make([]byte, 0, len(s))
	for _, c := range s {
		b = append(b, byte(c))
	}
	return string(b)
}

func TestScriptLimits(t *testing.T) {
	r := servertest.NewServer(t, func(o *server.Options) {
		o.Settings.Scripts = script.Limits{Time: 500 * time.Microsecond, Memory: 8 << 20}
	})
	c := r.DialForward()
	for name, source := range map[string]string{
		"ran longer":   "redis.call('set', KEYS[1], 'x') while true do pcall(function() while true do end end) end",
		"a pattern":    "redis.call('set', KEYS[1], 'x') return ('a'):rep(30000):find(('.-'):rep(10)..'b')",
		"took more":    "redis.call('set', KEYS[1], 'x') local t = {} while true do t[#t+1] = ('x'):rep(10000)..#t end",
		"one string":   "redis.call('set', KEYS[1], 'x') return ('x'):rep(2^30)",
		"a reply":      "redis.call('set', KEYS[1], 'x') local t = {1} for i = 1, 60 do t = {t, t} end return t",
		"a coroutine":  "redis.call('set', KEYS[1], 'x') coroutine.wrap(function() while true do end end)()",
		"a comparison": "redis.call('set', KEYS[1], 'x') local t = {} for i = 1, 100 do t[i] = i end table.sort(t, function() while true do end end)",
	} {
		reply := c.Do("EVAL", source, "1", "k")
		byMemory := name == "took more" || name == "one string" || name == "a reply"
		if !strings.Contains(reply.Str, "and was ended, nothing was written") || strings.HasPrefix(reply.Str, tookMore) != byMemory {
			t.Errorf("%s: %s", name, servertest.Show(reply))
		}
	}
	c.Want(`-ERR user_script:1: stack overflow script: fca7b11fa9bca3d267f2664343c0799d6298a81c, on @user_script:1.`,
		"EVAL", "redis.call('set', KEYS[1], 'x') local function f() return 1+f() end return f()", "1", "k")
	c.Want("nil", "GET", "k")
	// An error that the script catches does not end it.
	c.Want(":1", "EVAL", "redis.call('set', KEYS[1], 'x') local function f() return 1+f() end pcall(f) return redis.call('del', KEYS[1])", "1", "k")
	c.Want(`-ERR user_script:1: stack overflow script: 8dac8411355853de2ec60a5b36a9ce2745404793, on @user_script:1.`, "EVAL", "local function f() return 1+f() end return f()", "0")
	// What a long script makes and drops does not count.
	r = servertest.NewServer(t, func(o *server.Options) { o.Settings.Scripts = script.Limits{Time: time.Minute, Memory: 8 << 20} })
	c = r.DialForward()
	c.Want(":1003", "EVAL", "local s for i = 1, 20000 do s = ('x'):rep(1000)..(i % 900 + 100) end return #s", "0")
}

func TestScriptKill(t *testing.T) {
	r := servertest.NewServer(t)
	busy, other := r.DialForward(), r.DialForward()
	other.Want("-NOTBUSY No scripts in execution right now.", "SCRIPT", "KILL")
	busy.Send(servertest.Encode("EVAL", "redis.call('set', KEYS[1], 1) while true do end", "1", "k"))
	servertest.Eventually(t, "the script runs", func() bool { return servertest.Show(other.Do("SCRIPT", "KILL")) == "OK" })
	if v, err := busy.Read(); err != nil || !strings.Contains(v.Str, "killed by user") {
		t.Errorf("the script ends with %s, %v", servertest.Show(v), err)
	}
	busy.Want("nil", "GET", "k")
}

// A node that is alone runs scripts over keys of any slots, declared or not, as one operation.
func TestScriptsOfAnyKeys(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	c.Want(":4950", "EVAL", "local s = 0 for i = 0, 99 do redis.call('set', 'k'..i, i) end for i = 0, 99 do s = s + redis.call('get', 'k'..i) end return s", "0")
	c.Want(`"77"`, "GET", "k77")
	var clients sync.WaitGroup
	for range 4 {
		c := r.DialForward()
		clients.Go(func() {
			for range 100 {
				c.Do("EVAL", "local a = redis.call('get', 'from') or 1000 redis.call('set', 'from', a - 1) redis.call('set', 'to', (redis.call('get', 'to') or 0) + 1)", "0")
			}
		})
	}
	for range 100 {
		v := c.Do("MGET", "from", "to")
		from, _ := strconv.Atoi(v.Elems[0].Str)
		to, _ := strconv.Atoi(v.Elems[1].Str)
		if from != 0 && from+to != 1000 {
			t.Errorf("a part of a script shows: %d and %d", from, to)
		}
	}
	clients.Wait()
	c.Want(`["600" "400"]`, "MGET", "from", "to")
}

func TestScriptsInTransactions(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	for _, words := range [][]string{{"MULTI"}, {"SET", "a", "1"}, {"EVAL", "return redis.call('incr', 'a')", "0"}, {"EVAL", "return redis.call('incr', KEYS[1])", "1", "b"}, {"GET", "a"}} {
		c.Do(words...)
	}
	c.Want(`[OK :2 :1 "2"]`, "EXEC")
	c.Do("WATCH", "a")
	r.DialForward().Do("SET", "a", "9")
	c.Do("MULTI")
	c.Do("EVAL", "return redis.call('incr', 'a')", "0")
	c.Want("nilarray", "EXEC")
}

// Scripts and functions on a ring: atomic on the primary, known to all nodes, also while one is away.
func TestScriptsOnRing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 5, 3)
		hash := w.Servers[0].DialForward().Do("SCRIPT", "LOAD", "redis.call('hincrby', KEYS[1], ARGV[1], 1) return redis.call('incr', '{'..KEYS[1]..'}n')").Str
		first := w.Servers[0].DialForward()
		first.Want(`"lib"`, "FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('add', function(k, a) return redis.call('incrby', k[1], a[1]) end)")
		var clients sync.WaitGroup
		for i, r := range w.Servers {
			c := r.DialForward()
			c.Want("[:1 :0]", "SCRIPT", "EXISTS", hash, strings.Repeat("a", 40))
			clients.Go(func() {
				for range 50 {
					if v := c.Do("EVALSHA", hash, "1", "h", strconv.Itoa(i)); v.Kind != resp.KindInt {
						t.Errorf("node %d: %s", i+1, servertest.Show(v))
					}
					c.Do("FCALL", "add", "1", "sum", "2")
				}
			})
		}
		clients.Wait()
		first.Want(`"250"`, "GET", "{h}n")
		first.Want(`["50" "50" "50" "50" "50"]`, "HMGET", "h", "0", "1", "2", "3", "4")
		first.Want(`"500"`, "GET", "sum")
		first.Want("nil", "EVAL", "return redis.call('get', 'a') or redis.call('get', 'b')", "0")
		w.Kill(4, 2)
		for _, r := range w.Servers[:4] {
			c := r.DialForward()
			if v := c.Do("EVAL", "return redis.call('incr', KEYS[1])", "1", "after"); v.Kind != resp.KindInt {
				t.Errorf("with a node away: %s", servertest.Show(v))
			}
		}
		first.Want(`"4"`, "GET", "after")
		first.Want("OK", "SCRIPT", "FLUSH")
		second := w.Servers[1].DialForward()
		second.Want("[:0]", "SCRIPT", "EXISTS", hash)
		second.Want("-NOSCRIPT No matching script. Please use EVAL.", "EVALSHA", hash, "0")
	})
}

// On a ring keys may be named by the script alone, in a transaction too.
func TestUndeclaredKeysOnRing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 5, 3)
		for i, r := range w.Servers {
			c := r.DialForward()
			c.Want(":"+strconv.Itoa(i+1), "EVAL", "return redis.call('incr', 'undeclared')", "0")
			c.Do("MULTI")
			c.Do("EVAL", "return redis.call('incr', 'queued')", "0")
			c.Do("EVAL", "return 'no key'", "0")
			c.Want("[:"+strconv.Itoa(i+1)+` "no key"]`, "EXEC")
		}
	})
}

// The scripts of redis-py's Lock, and a token bucket.
func TestKnownScripts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t)
		c := r.DialForward()
		release := "local token = redis.call('get', KEYS[1])\nif not token or token ~= ARGV[1] then\n    return 0\nend\nredis.call('del', KEYS[1])\nreturn 1"
		extend := "local token = redis.call('get', KEYS[1])\nif not token or token ~= ARGV[1] then\n    return 0\nend\nlocal expiration = redis.call('pttl', KEYS[1])\n" +
			"if not expiration then\n    expiration = 0\nend\nif expiration < 0 then\n    return 0\nend\nlocal newttl = ARGV[2]\nif ARGV[3] == \"0\" then\n    newttl = ARGV[2] + expiration\nend\n" +
			"redis.call('pexpire', KEYS[1], newttl)\nreturn 1"
		c.Want("OK", "SET", "lock", "me", "NX", "PX", "10000")
		c.Want(":0", "EVAL", release, "1", "lock", "you")
		c.Want(":1", "EVAL", extend, "1", "lock", "me", "10000", "0")
		if left := c.Do("PTTL", "lock").Int; left < 15000 || left > 20000 {
			t.Errorf("the lock lasts %d ms more", left)
		}
		c.Want(":1", "EVAL", release, "1", "lock", "me")
		c.Want(":0", "EXISTS", "lock")

		bucket := `local now = redis.call('TIME') now = now[1] + now[2] / 1000000
local b = redis.call('HMGET', KEYS[1], 'tokens', 'at')
local tokens = math.min(tonumber(ARGV[1]), (tonumber(b[1]) or tonumber(ARGV[1])) + math.max(0, now - (tonumber(b[2]) or now)) * ARGV[2])
local ok = tokens >= 1
if ok then tokens = tokens - 1 end
redis.call('HSET', KEYS[1], 'tokens', tokens, 'at', now)
redis.call('EXPIRE', KEYS[1], 100)
return ok`
		passed := 0
		for range 20 {
			if c.Do("EVAL", bucket, "1", "bucket", "5", "0.001").Kind == resp.KindInt {
				passed++
			}
		}
		if passed != 5 {
			t.Errorf("%d of 20 passed a bucket of 5", passed)
		}
	})
}

// A script on a ring is not run anew for each key that it did not name.
func TestScriptsExplore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		key := object.KeyRef{Name: []byte("{t}")}
		node := w.Servers[w.Ring.Lookup(ring.Slot(command.Slot(key.Name)))[0]-1].Node
		table, times := corecmd.NewTable(command.DefaultLimits()), 0
		p := command.NewProgram([]object.KeyRef{key}, func(s *command.Steps) resp.Value {
			times++
			sum := int64(0)
			for i := range 100 {
				op, _ := table["incr"].Parse([][]byte{nil, fmt.Append(nil, "{t}", i)}, 0)
				sum += s.Call(op).Int
				op, _ = table["hset"].Parse([][]byte{nil, []byte("{t}h"), fmt.Append(nil, i), []byte("v")}, 0)
				sum += s.Call(op).Int
			}
			return resp.Int(sum)
		})
		var call cluster.Call
		call.Op, call.Slot, call.Write = &bareOp{op: p}, command.Slot(key.Name), true
		node.Start(&call)
		node.Finish([]*cluster.Call{&call})
		if got := call.Op.(*bareOp).reply.Int; call.Err != nil || got != 200 || times > 4 {
			t.Errorf("%d after %d runs, %v", got, times, call.Err)
		}
	})
}

// takeFirst removes the first fields of a hash, as a pop does. It asks for as many as it needs, and for more if it does not see enough.
type takeFirst struct {
	command.Defaults
	key  object.KeyRef
	n    int
	asks int
}

func (o *takeFirst) run() *object.Run {
	return &object.Run{From: []byte{object.SubHashField}, To: []byte{object.SubHashField + 1}, Most: o.asks}
}

func (o *takeFirst) Reads() object.ReadSet {
	o.asks += o.n
	return object.ReadSet{Keys: []object.KeyRef{o.key}, Elements: []object.ElementRef{{Run: o.run()}}}
}

func (o *takeFirst) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	want := o.run()
	want.Most = o.n
	if !v.Keys[0].Reaches(want) {
		m.ReadMore()
		return resp.Value{}
	}
	var taken []resp.Value
	for sub := range v.Keys[0].InRun(want) {
		if len(taken) < o.n {
			taken = append(taken, resp.BulkString(string(sub[1:])))
			m.DropElement(0, sub)
		}
	}
	return resp.Array(taken...)
}

// Operations that read runs of elements see in a program what those before them left.
func TestRunsInProgram(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, nodes := range []int{1, 3} {
			r := servertest.NewServer(t)
			node := server.Node(r.Node)
			if nodes > 1 {
				w := servertest.NewCluster(t, nodes, nodes)
				primary := w.Ring.Lookup(ring.Slot(command.Slot([]byte("h"))))[0]
				r = w.Servers[primary-1]
				node = r.Node
			}
			c := r.DialForward()
			words := []string{"HSET", "h"}
			for i := range 300 {
				words = append(words, fmt.Sprintf("f%03d", i), strings.Repeat("v", 20))
			}
			c.Do(words...)
			key := object.KeyRef{Name: []byte("h")}
			p := command.NewProgram([]object.KeyRef{key}, func(s *command.Steps) resp.Value {
				var all []resp.Value
				for i := range 40 {
					all = append(all, s.Call(&takeFirst{key: key, n: 1 + i%3}).Elems...)
				}
				return resp.Array(all...)
			})
			var call cluster.Call
			call.Op, call.Slot, call.Write = &bareOp{op: p}, command.Slot(key.Name), true
			node.Start(&call)
			node.Finish([]*cluster.Call{&call})
			if call.Err != nil {
				t.Fatal(call.Err)
			}
			taken := call.Op.(*bareOp).reply.Elems
			for i, v := range taken {
				if v.Str != fmt.Sprintf("f%03d", i) {
					t.Fatalf("%d nodes: field %d taken is %s", nodes, i, v.Str)
				}
			}
			c.Want(":"+strconv.Itoa(300-len(taken)), "HLEN", "h")
			if len(taken) != 79 {
				t.Errorf("%d fields taken", len(taken))
			}
		}
	})
}

// Scripts that follow each other on a key see ascending times and their own random numbers, however they reach the key.
func TestScriptsHaveOwnTimeAndRandomNumbers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const clients, each = 4, 10
		const source = `local t = redis.call('time')
		local now = string.format('%s.%06d', t[1], t[2])
		for _, key in ipairs(ARGV) do redis.call('rpush', key, now) end
		return redis.call('sadd', '{c}names', now, math.random(1e9) .. ' ' .. math.random(1e9))`
		for _, nodes := range []int{1, 3} {
			w := servertest.NewCluster(t, nodes, nodes)
			c := w.Servers[0].DialForward()
			for _, keys := range []string{"2 {c}log {c}names {c}log", "0 {c}log", "3 {c}log {c}names far {c}log far"} {
				c.Do("DEL", "{c}log", "{c}names")
				scripts := slices.Repeat([][]string{append([]string{"EVAL", source}, strings.Fields(keys)...)}, each)
				var running sync.WaitGroup
				for i := range clients {
					s, run := w.Servers[i%nodes], []servertest.Runner{servertest.Plainly, servertest.InMulti}[i%2]
					own := s.DialForward()
					running.Go(func() { run(own, scripts...) })
				}
				running.Wait()
				var times []string
				for _, e := range c.Do("LRANGE", "{c}log", "0", "-1").Elems {
					times = append(times, e.Str)
				}
				if names := c.Do("SCARD", "{c}names").Int; names != 2*clients*each || !slices.IsSorted(times) {
					t.Errorf("%d nodes, keys %s: %d names, times %v", nodes, keys, names, times)
				}
			}
		}
	})
}

func TestTimeOfScriptsThatWriteNothing(t *testing.T) {
	c := servertest.NewServer(t).DialForward()
	const source = "return table.concat(redis.call('time'), ' ')"
	seen := map[string]bool{}
	for _, reply := range servertest.Plainly(c, slices.Repeat([][]string{{"EVAL", source, "0"}, {"EVAL_RO", source, "1", "k"}}, 50)...) {
		seen[reply.Str] = true
	}
	if len(seen) != 100 {
		t.Errorf("100 scripts saw %d times", len(seen))
	}
}

// BenchmarkRateLimiter runs EVALSHA over 1,000 keys, 16 commands in a pipeline.
func BenchmarkRateLimiter(b *testing.B) {
	for _, c := range []struct{ name, source string }{
		{"counter", "local n = redis.call('INCR', KEYS[1]) redis.call('EXPIRE', KEYS[1], 60) return n"},
		{"window", `redis.call('ZREMRANGEBYSCORE', KEYS[1], 0, ARGV[1] - 10000)
			local n = redis.call('ZCARD', KEYS[1])
			redis.call('ZADD', KEYS[1], ARGV[1], ARGV[1]) redis.call('PEXPIRE', KEYS[1], 60000) return n`},
	} {
		b.Run(c.name, func(b *testing.B) {
			r := servertest.NewServer(b)
			client := r.DialForward()
			hash := client.Do("SCRIPT", "LOAD", c.source).Str
			b.ReportAllocs()
			var batch bytes.Buffer
			for i := 1; b.Loop(); i++ {
				batch.Write(servertest.Encode("EVALSHA", hash, "1", strconv.Itoa(i%1000), strconv.Itoa(i)))
				if i%16 != 0 {
					continue
				}
				client.Send(batch.Bytes())
				batch.Reset()
				for range 16 {
					if v, err := client.Read(); err != nil || v.IsError() {
						b.Fatal(servertest.Show(v), err)
					}
				}
			}
		})
	}
}

// bareOp lets a test run an operation on a node, without a session.
type bareOp struct {
	call  cluster.Call
	op    command.Op
	reply resp.Value
}

func (b *bareOp) Reads() object.ReadSet { return b.op.Reads() }

func (*bareOp) Needs() request.Needs     { return request.Needs{} }
func (*bareOp) Outcome() request.Outcome { return request.Outcome{} }

func (b *bareOp) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	b.reply = b.op.Eval(in, v, m)
}
