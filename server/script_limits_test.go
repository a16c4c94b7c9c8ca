package server

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/engine/testseed"
	"github.com/rondokv/rondo/server/script"
)

func TestEverythingCountsAgainstScriptMemory(t *testing.T) {
	const prefix = "redis.call('set', KEYS[1], 1) local s, t = ('x'):rep(50000), {} for i = 1, 60 do t[i] = s end "
	atEveryNode(t, func(t *testing.T, r *rig) {
		c := r.dialForward()
		c.want("OK", "SET", "{k}value", strings.Repeat("v", 50000))
		c.want(":60", "EVAL", prefix+"redis.call('del', KEYS[1]) return #t", "1", "{k}")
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
			if reply := c.do("EVAL", prefix+source, "1", "{k}"); !strings.HasPrefix(reply.Str, tookMore) {
				t.Errorf("%s: %.100s", source, show(reply))
			}
			c.want(":0", "EXISTS", "{k}")
		}
		if reply := c.do("EVAL", "return 1", "1", "{k}", strings.Repeat("x", 2<<20)); !strings.HasPrefix(reply.Str, tookMore) {
			t.Errorf("a large argument: %s", show(reply))
		}
	}, scriptMemory(1<<20))
}

// A value counts once, although it is an argument, a pending write and a reply.
func TestScriptStoresAValueNearItsLimit(t *testing.T) {
	value := strings.Repeat("x", 700_000)
	atEveryNode(t, func(t *testing.T, r *rig) {
		c := r.dialForward()
		c.do("FUNCTION", "LOAD", "REPLACE", "#!lua name=l\nredis.register_function('f', function(k, a) redis.call('set', k[1], a[1]) return a[1] end)")
		for _, words := range [][]string{
			{"EVAL", "redis.call('set', KEYS[1], ARGV[1]) return ARGV[1]", "1", "k", value},
			{"EVAL", "local s = ('x'):rep(700000) redis.call('set', KEYS[1], s) redis.call('ping') return s", "1", "k"},
			{"EVAL", "for i = 1, 5 do redis.call('get', KEYS[1]) end return redis.call('get', KEYS[1])", "1", "k"},
			{"FCALL", "f", "1", "k", value},
		} {
			if reply := c.do(words...); reply.Str != value {
				t.Errorf("%s: %.100s", words[1], show(reply))
			}
		}
	}, scriptMemory(1<<20))
}

func TestEndlessScriptsAreEnded(t *testing.T) {
	atEveryNode(t, func(t *testing.T, r *rig) {
		c := r.dialForward()
		for _, loop := range []string{"redis.pcall('exists', KEYS[1])", "local v = t[s]"} {
			source := "redis.call('set', KEYS[1], 1) local s, t = ('x'):rep(1e6), {a = 1} while true do " + loop + " end"
			c.wantPrefix("-ERR the script ran longer than 200µs", "EVAL", source, "1", "k")
		}
		c.want(":0", "EXISTS", "k")
		c.want("-ERR Error registering functions: ERR FUNCTION LOAD timeout", "FUNCTION", "LOAD", "#!lua name=endless\nwhile true do end")
		c.want("[]", "FUNCTION", "LIST")
	}, func(o *Options) { o.Settings.Scripts = script.Limits{Time: 200 * time.Microsecond, Memory: 8 << 20} })
}

func TestDeepValuesDoNotEndTheNode(t *testing.T) {
	const deep = "cjson.encode_max_depth(1e9) cjson.decode_max_depth(1e9) local t = {} for i = 1, 20000 do t = {t} end "
	atEveryNode(t, func(t *testing.T, r *rig) {
		c := r.dialForward()
		for source, want := range map[string]string{
			"return #cjson.encode(t)":             "nesting",
			"return cjson.decode(('['):rep(1e6))": "nested",
			"return t":                            "reached lua stack limit",
		} {
			if got := show(c.do("EVAL", deep+source, "1", "k")); !strings.Contains(got, want) {
				t.Errorf("%s: %.200s", source, got)
			}
		}
	}, scriptMemory(64<<20))
}

func TestGeneratedScriptsEvictNoLoadedScript(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, testseed.Size(3, 1), testseed.Size(2, 1))
		c := w.servers[0].dialForward()
		hash := c.do("SCRIPT", "LOAD", "return 'loaded'").Str
		c.want(`"sent"`, "EVAL", "return 'sent'", "1", "k")
		comment := " --" + strings.Repeat("x", 1<<20)
		for i := range 40 {
			c.want(fmt.Sprint(":", i), "EVAL", fmt.Sprint("return ", i, comment), "1", "k")
			c.want(`"sent"`, "EVALSHA", script.HashOf("return 'sent'"), "1", "k")
		}
		for _, r := range w.servers {
			if _, bytes := r.options.Scripts.Cached(); bytes > 33<<20 {
				t.Errorf("the scripts take %d bytes", bytes)
			}
			r.dialForward().want("[:1 :0]", "SCRIPT", "EXISTS", hash, script.HashOf("return 0"+comment))
		}
	})
}
