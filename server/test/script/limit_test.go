package script_test

import (
	"fmt"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/script"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testseed"
)

func TestEverythingCountsAgainstScriptMemory(t *testing.T) {
	const prefix = "redis.call('set', KEYS[1], 1) local s, t = ('x'):rep(50000), {} for i = 1, 60 do t[i] = s end "
	atEveryNode(t, func(t *testing.T, r *servertest.Server) {
		c := r.DialForward()
		c.Want("OK", "SET", "{k}value", strings.Repeat("v", 50000))
		c.Want(":60", "EVAL", prefix+"redis.call('del', KEYS[1]) return #t", "1", "{k}")
		for _, source := range []string{
			"pcall(table.concat, t)",
			"pcall(string.gsub, ('a'):rep(60), 'a', {a = s})",
			"pcall(cmsgpack.pack, t)",
			"pcall(cjson.encode, t)",
			"pcall(redis.log, 0, unpack(t))",
			"pcall(redis.call, 'hmget', '{k}none', unpack(t))",
			"for i = 1, 60 do t[i] = redis.pcall('get', '{k}value') end",
			"for i = 1, 60 do t[i] = redis.error_reply(s) end",
			"return t",
			"for i = 1, 60 do t[i] = {ok = s} end return t",
			"return {map = t}",
			// The values and the writes each stay below the limit.
			"for i = 1, 14 do t[i] = s..i redis.call('set', '{k}'..i, i..s) end",
		} {
			if reply := c.Do("EVAL", prefix+source, "1", "{k}"); !strings.HasPrefix(reply.Str, tookMore) {
				t.Errorf("%s: %.100s", source, servertest.Show(reply))
			}
			c.Want(":0", "EXISTS", "{k}")
		}
		if reply := c.Do("EVAL", "return 1", "1", "{k}", strings.Repeat("x", 2<<20)); !strings.HasPrefix(reply.Str, tookMore) {
			t.Errorf("a large argument: %s", servertest.Show(reply))
		}
	}, scriptMemory(1<<20))
}

// A value counts once, although it is an argument, a pending write and a reply.
func TestScriptStoresAValueNearItsLimit(t *testing.T) {
	value := strings.Repeat("x", 700_000)
	atEveryNode(t, func(t *testing.T, r *servertest.Server) {
		c := r.DialForward()
		c.Do("FUNCTION", "LOAD", "REPLACE", "#!lua name=l\nredis.register_function('f', function(k, a) redis.call('set', k[1], a[1]) return a[1] end)")
		for _, words := range [][]string{
			{"EVAL", "redis.call('set', KEYS[1], ARGV[1]) return ARGV[1]", "1", "k", value},
			{"EVAL", "local s = ('x'):rep(700000) redis.call('set', KEYS[1], s) redis.call('ping') return s", "1", "k"},
			{"EVAL", "for i = 1, 5 do redis.call('get', KEYS[1]) end return redis.call('get', KEYS[1])", "1", "k"},
			{"FCALL", "f", "1", "k", value},
		} {
			if reply := c.Do(words...); reply.Str != value {
				t.Errorf("%s: %.100s", words[1], servertest.Show(reply))
			}
		}
	}, scriptMemory(1<<20))
}

func TestEndlessScriptsAreEnded(t *testing.T) {
	atEveryNode(t, func(t *testing.T, r *servertest.Server) {
		c := r.DialForward()
		for _, loop := range []string{"redis.pcall('exists', KEYS[1])", "local v = t[s]"} {
			source := "redis.call('set', KEYS[1], 1) local s, t = ('x'):rep(1e6), {a = 1} while true do " + loop + " end"
			c.WantPrefix("-ERR the script ran longer than 200µs", "EVAL", source, "1", "k")
		}
		c.Want(":0", "EXISTS", "k")
		c.Want("-ERR Error registering functions: ERR FUNCTION LOAD timeout", "FUNCTION", "LOAD", "#!lua name=endless\nwhile true do end")
		c.Want("[]", "FUNCTION", "LIST")
	}, func(o *server.Options) {
		o.Settings.Scripts = script.Limits{Time: 200 * time.Microsecond, Memory: 8 << 20}
	})
}

func TestDeepValuesDoNotEndTheNode(t *testing.T) {
	const deep = "cjson.encode_max_depth(1e9) cjson.decode_max_depth(1e9) local t = {} for i = 1, 20000 do t = {t} end "
	atEveryNode(t, func(t *testing.T, r *servertest.Server) {
		c := r.DialForward()
		for source, want := range map[string]string{
			"return #cjson.encode(t)":             "nesting",
			"return cjson.decode(('['):rep(1e6))": "nested",
			"return t":                            "reached lua stack limit",
		} {
			if got := servertest.Show(c.Do("EVAL", deep+source, "1", "k")); !strings.Contains(got, want) {
				t.Errorf("%s: %.200s", source, got)
			}
		}
	}, scriptMemory(64<<20))
}

func TestGeneratedScriptsEvictNoLoadedScript(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, testseed.Size(3, 1), testseed.Size(2, 1))
		c := w.Servers[0].DialForward()
		hash := c.Do("SCRIPT", "LOAD", "return 'loaded'").Str
		c.Want(`"sent"`, "EVAL", "return 'sent'", "1", "k")
		comment := " --" + strings.Repeat("x", 1<<20)
		for i := range 40 {
			c.Want(fmt.Sprint(":", i), "EVAL", fmt.Sprint("return ", i, comment), "1", "k")
			c.Want(`"sent"`, "EVALSHA", script.HashOf("return 'sent'"), "1", "k")
		}
		for _, r := range w.Servers {
			if _, bytes := r.Options.Scripts.Cached(); bytes > 33<<20 {
				t.Errorf("the scripts take %d bytes", bytes)
			}
			r.DialForward().Want("[:1 :0]", "SCRIPT", "EXISTS", hash, script.HashOf("return 0"+comment))
		}
	})
}

// atEveryNode calls test with a standalone node, and with each node of a ring on which most scripts are forwarded.
func atEveryNode(t *testing.T, test func(t *testing.T, r *servertest.Server), change ...func(*server.Options)) {
	servertest.RunVirtual(t, "standalone", func(t *testing.T) { test(t, servertest.NewServer(t, change...)) })
	servertest.RunVirtual(t, "ring", func(t *testing.T) {
		for _, r := range servertest.NewCluster(t, 3, 2, change...).Servers {
			test(t, r)
		}
	})
}

func scriptMemory(n int64) func(*server.Options) {
	return func(o *server.Options) { o.Settings.Scripts = script.Limits{Time: time.Minute, Memory: n} }
}

const tookMore = "ERR the script took more than"

func TestPendingWritesCountAgainstScriptMemory(t *testing.T) {
	const prefix = "local s = ('x'):rep(50000) redis.call('set', '{k}mark', 1) "
	atEveryNode(t, func(t *testing.T, r *servertest.Server) {
		c := r.DialForward()
		for _, source := range []string{
			"for i = 1, 30 do redis.call('set', '{k}'..i, s) end",
			"for i = 1, 30 do redis.pcall('hset', '{k}', i, s) end",
			"for i = 1, 30 do pcall(redis.call, 'rpush', '{k}', s) end",
			"for i = 1, 30 do redis.call('append', '{k}', s) end",
			"for i = 1, 30 do redis.call('copy', '{k}mark', '{k}'..i) redis.call('set', '{k}mark', s) end",
			"for i = 1, 12 do redis.call('set', '{k}'..i, s) redis.call('publish', 'c', s) end",
			"for i = 1, 1e5 do redis.call('incr', '{k}') end",
		} {
			if reply := c.Do("EVAL", prefix+source, "0"); !strings.HasPrefix(reply.Str, tookMore) {
				t.Errorf("%s: %v", source, reply)
			}
			c.Want(":0", "EXISTS", "{k}mark", "{k}1", "{k}")
		}
		some := []string{"EVAL", "for i = 1, 12 do redis.call('set', '{k}'..ARGV[1]..i, ('x'):rep(50000)) end", "0"}
		c.Queue(append(some, "a"), append(some, "b"))
		if reply := c.Do("EXEC"); !strings.HasPrefix(reply.Str, tookMore) {
			t.Errorf("two scripts of one transaction: %v", reply)
		}
		c.Queue([]string{"SET", "{k}plain", strings.Repeat("x", 2<<20)}, []string{"EVAL", "return redis.call('del', '{k}plain')", "0"})
		c.Want("[OK :1]", "EXEC")
	}, scriptMemory(1<<20))
}

func TestOverwrittenValuesAreNotHeld(t *testing.T) {
	atEveryNode(t, func(t *testing.T, r *servertest.Server) {
		c := r.DialForward()
		for _, step := range []struct{ write, read string }{
			{"redis.call('set', '{k}', v)", "redis.call('get', '{k}')"},
			{"redis.call('set', '{k}', 'a') redis.call('setrange', '{k}', 0, v)", "redis.call('get', '{k}')"},
			{"redis.call('hset', '{k}', 'f', v, 'g', v)", "redis.call('hget', '{k}', 'f')"},
			{"redis.call('del', '{k}') redis.call('hset', '{k}', i, v)", "redis.call('hvals', '{k}')[1]"},
			{"redis.call('rpush', '{k}', v) if i > 1 then redis.call('lpop', '{k}') end", "redis.call('lindex', '{k}', 0)"},
		} {
			c.Do("DEL", "{k}")
			c.Want(":1", "EVAL", "for i = 1, 60 do local v = i..('x'):rep(50000) "+step.write+" end return 1", "0")
			c.Want(":1", "EVAL", "return "+step.read+" == '60'..('x'):rep(50000)", "0")
		}
	}, scriptMemory(1<<20))
}

func TestOneCommandOfAScriptStaysNearTheLimit(t *testing.T) {
	r := servertest.NewServer(t, scriptMemory(1<<20))
	c := r.DialForward()
	c.Want(":1", "SADD", "one", "a")
	for _, source := range []string{"redis.call('setrange', 'to', 6e7, 'x') redis.call('get', 'to')", "redis.call('srandmember', 'one', -1e6)"} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		reply := c.Do("EVAL", source, "0")
		runtime.ReadMemStats(&after)
		if took := after.TotalAlloc - before.TotalAlloc; !strings.HasPrefix(reply.Str, tookMore) || took > 20<<20 {
			t.Errorf("%s: %v after %d bytes", source, reply, took)
		}
	}
}

// A script may count and delete more data than it may write, but it cannot load any amount.
func TestScriptsLoadSeveralTimesTheirLimit(t *testing.T) {
	r := servertest.NewServer(t, scriptMemory(1<<20))
	c := r.DialForward()
	members := []string{"SADD", "set"}
	for i := range 3000 {
		members = append(members, strings.Repeat("m", 500)+time.Duration(i).String())
	}
	c.Want(":3000", members...)
	c.Want(":3000", "EVAL", "return redis.call('sintercard', 1, 'set')", "0")
	for _, source := range []string{"redis.call('copy', 'set', 'to')", "redis.call('sunionstore', 'to', 'set')"} {
		c.WantPrefix("-"+tookMore, "EVAL", source, "0")
	}
	for i := range 10 {
		c.Want(":1", "COPY", "set", "set"+string(rune('0'+i)))
		c.Want("OK", "SET", "text"+string(rune('0'+i)), strings.Repeat("x", 1000001))
	}
	c.WantPrefix("-"+tookMore, "EVAL", "for i = 0, 9 do redis.call('sintercard', 2, 'set'..i, 'set') end", "0")
	c.WantPrefix("-"+tookMore, "EVAL", "for i = 0, 9 do redis.call('getbit', 'text'..i, 0) end", "0")
	c.Want(":10", "EVAL", "local n = 0 for i = 0, 9 do n = n + redis.call('del', 'set'..i) end return n", "0")
}

// backlogScripts clean up after a job queue. KEYS[1] has the ids of the jobs, and is the prefix of their keys.
var backlogScripts = []struct{ name, add, clean string }{
	{"trim finished jobs", "redis.call('hset', KEYS[1] .. i, 'data', 'x') redis.call('zadd', KEYS[1], i, i)", `
		for _, id in ipairs(redis.call('zrevrange', KEYS[1], 0, -1)) do
			local job = KEYS[1] .. id
			if not redis.call('hget', job, 'parent') then redis.call('del', job, job .. ':log', job .. ':children') end
		end
		return redis.call('zremrangebyrank', KEYS[1], 0, -1)`},
	{"empty the backlog", "redis.call('set', KEYS[1] .. i, 'x') redis.call('rpush', KEYS[1], i)", `
		local n = 0
		for _, id in ipairs(redis.call('lrange', KEYS[1], 0, -1)) do n = n + redis.call('del', KEYS[1] .. id, KEYS[1] .. id .. ':log') end
		redis.call('del', KEYS[1])
		return n`},
	{"pop from each key", "redis.call('rpush', KEYS[1] .. i, 'x') redis.call('incr', KEYS[1])", `
		local n = 0
		for i = 1, redis.call('getdel', KEYS[1]) do n = n + (redis.call('lpop', KEYS[1] .. i) and 1 or 0) end
		return n`},
	{"delete by pattern", "redis.call('set', KEYS[1] .. i, 'x')", `
		local n, cursor = 0, '0'
		repeat
			local page = redis.call('scan', cursor, 'match', KEYS[1] .. '*')
			cursor = page[1]
			for _, k in ipairs(page[2]) do n = n + redis.call('del', k) end
		until cursor == '0'
		return n`},
}

// scriptCost is the work of all nodes.
type scriptCost struct{ rows, messages, allocated int64 }

// untimedMessages counts the messages between nodes, except those that timers send: a slow machine sends more of them.
type untimedMessages struct {
	count    atomic.Int64
	proposed sync.Map // each version of a register that a node was sent with entries
}

func (u *untimedMessages) add(to object.NodeID, m peerwire.Message) {
	switch m := m.(type) {
	case *peerwire.Notice, *peerwire.Remind, *peerwire.Ask, *peerwire.Answer, *peerwire.Accepted:
	case *peerwire.Accept:
		if len(m.Entries) == 0 {
			return
		}
		if _, repeated := u.proposed.LoadOrStore([3]any{to, m.Partition, m.Version}, true); !repeated {
			u.count.Add(2) // with its reply
		}
	default:
		u.count.Add(1)
	}
}

func TestScriptsCostIsLinearInTheirKeys(t *testing.T) {
	few, factor := testseed.Size(100, 20), testseed.Size(40, 10)
	for i, s := range backlogScripts {
		for j, name := range []string{"many slots", "one slot"} {
			if servertest.ThinnedOut(i, j) {
				continue
			}
			prefix := []string{"q:", "{q}:"}[j]
			servertest.RunVirtual(t, s.name+"/"+name, func(t *testing.T) {
				small, large := costOfBacklog(t, s.add, s.clean, prefix, few), costOfBacklog(t, s.add, s.clean, prefix, few*factor)
				t.Logf("%d jobs: %+v; %d jobs: %+v", few, small, few*factor, large)
				if most := int64(2 * factor); large.rows > most*small.rows || large.messages > most*small.messages {
					t.Error("rows or messages grow faster than the keys")
				}
				if large.allocated > int64(4*factor)*small.allocated {
					t.Error("the allocated bytes grow faster than the keys")
				}
			})
		}
	}
}

func costOfBacklog(t *testing.T, add, clean, prefix string, jobs int) scriptCost {
	w := servertest.StartCluster(t, servertest.ClusterOptions{Nodes: 3, Replicas: 3, Slots: servertest.NarrowSlots()},
		func(o *server.Options) { o.Settings.Scripts = script.Limits{Time: time.Hour, Memory: 64 << 20} })
	c := w.Servers[0].DialForward()
	c.Want("OK", "CONSISTENCY", "ALL") // no replica has work left after a reply
	c.Want("nil", "EVAL", fmt.Sprintf("for i = 1, %d do %s end", jobs, add), "1", prefix)
	var messages untimedMessages
	w.Lose.Store(new(func(_, to object.NodeID, m peerwire.Message) bool {
		messages.add(to, m)
		return false
	}))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	rows := w.RowsRead.Load()
	c.Want(":"+strconv.Itoa(jobs), "EVAL", clean, "1", prefix)
	runtime.ReadMemStats(&after)
	cost := scriptCost{w.RowsRead.Load() - rows, messages.count.Load(), int64(after.TotalAlloc - before.TotalAlloc)}
	c.Want(":0", "DBSIZE")
	return cost
}
