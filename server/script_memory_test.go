package server

import (
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/server/script"
)

// atEveryNode calls test with a standalone node, and with each node of a ring on which most scripts are forwarded.
func atEveryNode(t *testing.T, test func(t *testing.T, r *rig), change ...func(*Options)) {
	runVirtual(t, "standalone", func(t *testing.T) { test(t, newRig(t, change...)) })
	runVirtual(t, "ring", func(t *testing.T) {
		for _, r := range newTown(t, 3, 2, change...).servers {
			test(t, r)
		}
	})
}

func scriptMemory(n int64) func(*Options) {
	return func(o *Options) { o.Settings.Scripts = script.Limits{Time: time.Minute, Memory: n} }
}

const tookMore = "ERR the script took more than"

func TestPendingWritesCountAgainstScriptMemory(t *testing.T) {
	const prefix = "local s = ('x'):rep(50000) redis.call('set', '{k}mark', 1) "
	atEveryNode(t, func(t *testing.T, r *rig) {
		c := r.dialForward()
		for _, source := range []string{
			"for i = 1, 30 do redis.call('set', '{k}'..i, s) end",
			"for i = 1, 30 do redis.pcall('hset', '{k}', i, s) end",
			"for i = 1, 30 do pcall(redis.call, 'rpush', '{k}', s) end",
			"for i = 1, 30 do redis.call('append', '{k}', s) end",
			"for i = 1, 30 do redis.call('copy', '{k}mark', '{k}'..i) redis.call('set', '{k}mark', s) end",
			"for i = 1, 12 do redis.call('set', '{k}'..i, s) redis.call('publish', 'c', s) end",
			"for i = 1, 1e5 do redis.call('incr', '{k}') end",
		} {
			if reply := c.do("EVAL", prefix+source, "0"); !strings.HasPrefix(reply.Str, tookMore) {
				t.Errorf("%s: %v", source, reply)
			}
			c.want(":0", "EXISTS", "{k}mark", "{k}1", "{k}")
		}
		some := []string{"EVAL", "for i = 1, 12 do redis.call('set', '{k}'..ARGV[1]..i, ('x'):rep(50000)) end", "0"}
		c.queue(append(some, "a"), append(some, "b"))
		if reply := c.do("EXEC"); !strings.HasPrefix(reply.Str, tookMore) {
			t.Errorf("two scripts of one transaction: %v", reply)
		}
		c.queue([]string{"SET", "{k}plain", strings.Repeat("x", 2<<20)}, []string{"EVAL", "return redis.call('del', '{k}plain')", "0"})
		c.want("[OK :1]", "EXEC")
	}, scriptMemory(1<<20))
}

func TestOverwrittenValuesAreNotHeld(t *testing.T) {
	atEveryNode(t, func(t *testing.T, r *rig) {
		c := r.dialForward()
		for _, step := range []struct{ write, read string }{
			{"redis.call('set', '{k}', v)", "redis.call('get', '{k}')"},
			{"redis.call('set', '{k}', 'a') redis.call('setrange', '{k}', 0, v)", "redis.call('get', '{k}')"},
			{"redis.call('hset', '{k}', 'f', v, 'g', v)", "redis.call('hget', '{k}', 'f')"},
			{"redis.call('del', '{k}') redis.call('hset', '{k}', i, v)", "redis.call('hvals', '{k}')[1]"},
			{"redis.call('rpush', '{k}', v) if i > 1 then redis.call('lpop', '{k}') end", "redis.call('lindex', '{k}', 0)"},
		} {
			c.do("DEL", "{k}")
			c.want(":1", "EVAL", "for i = 1, 60 do local v = i..('x'):rep(50000) "+step.write+" end return 1", "0")
			c.want(":1", "EVAL", "return "+step.read+" == '60'..('x'):rep(50000)", "0")
		}
	}, scriptMemory(1<<20))
}

func TestOneCommandOfAScriptStaysNearTheLimit(t *testing.T) {
	r := newRig(t, scriptMemory(1<<20))
	c := r.dialForward()
	c.want(":1", "SADD", "one", "a")
	for _, source := range []string{"redis.call('setrange', 'to', 6e7, 'x') redis.call('get', 'to')", "redis.call('srandmember', 'one', -1e6)"} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		reply := c.do("EVAL", source, "0")
		runtime.ReadMemStats(&after)
		if took := after.TotalAlloc - before.TotalAlloc; !strings.HasPrefix(reply.Str, tookMore) || took > 20<<20 {
			t.Errorf("%s: %v after %d bytes", source, reply, took)
		}
	}
}

// A script may count and delete more data than it may write, but it cannot load any amount.
func TestScriptsLoadSeveralTimesTheirLimit(t *testing.T) {
	r := newRig(t, scriptMemory(1<<20))
	c := r.dialForward()
	members := []string{"SADD", "set"}
	for i := range 3000 {
		members = append(members, strings.Repeat("m", 500)+time.Duration(i).String())
	}
	c.want(":3000", members...)
	c.want(":3000", "EVAL", "return redis.call('sintercard', 1, 'set')", "0")
	for _, source := range []string{"redis.call('copy', 'set', 'to')", "redis.call('sunionstore', 'to', 'set')"} {
		c.wantPrefix("-"+tookMore, "EVAL", source, "0")
	}
	for i := range 10 {
		c.want(":1", "COPY", "set", "set"+string(rune('0'+i)))
		c.want("OK", "SET", "text"+string(rune('0'+i)), strings.Repeat("x", 1000001))
	}
	c.wantPrefix("-"+tookMore, "EVAL", "for i = 0, 9 do redis.call('sintercard', 1, 'set'..i) end", "0")
	c.wantPrefix("-"+tookMore, "EVAL", "for i = 0, 9 do redis.call('getbit', 'text'..i, 0) end", "0")
	c.want(":10", "EVAL", "local n = 0 for i = 0, 9 do n = n + redis.call('del', 'set'..i) end return n", "0")
}
