package server

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/resp"
)

// inDatabase3 runs a test on a standalone node, and on each node of a cluster, of which one has no replica of a given key.
func inDatabase3(t *testing.T, test func(r *rig, c *client)) {
	t.Helper()
	for _, w := range []*town{newTown(t, 1, 1), newTown(t, 4, 3)} {
		for _, r := range w.servers {
			c := r.dialForward()
			c.want("OK", "SELECT", "3")
			c.want("OK", "FLUSHALL")
			test(r, c)
		}
	}
}

func TestShortScores(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inDatabase3(t, func(_ *rig, c *client) {
			c.want(":2", "ZADD", "z", "0.1", "a", "1e-7", "b")
			for _, run := range []way{plainly, inMulti, inScript} {
				got := run(c, strings.Fields("ZMSCORE z a b"), strings.Fields("ZSCAN z 0"))
				if text := show(resp.Array(got...)); text != `[["0.1" "1e-7"] ["0" ["b" "1e-7" "a" "0.1"]]]` {
					t.Errorf("scores: %s", text)
				}
			}
			c.want(`["0.1" "0" "1000000000000000000" "1.5e-7"]`, "EVAL",
				"local t = {0.1, -1/(1/0), 1e18, 1.5e-7} for i = 1, #t do t[i] = redis.call('echo', t[i]) end return t", "0")
			c.want(":1", "ZADD", "large", "0.1", strings.Repeat("m", 65))
			c.want(`"0.10000000000000001"`, "EVAL", "return redis.call('zscan', 'large', 0)[2][2]", "0") // as in Redis 7.4
		})
	})
}

func TestReadOfLastEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inDatabase3(t, func(_ *rig, c *client) {
			for _, id := range []string{"1-0", "2-0", "3-0"} {
				c.want(`"`+id+`"`, "XADD", "s", id, "f", "v")
			}
			c.want(`"7-0"`, "XADD", "other", "7", "f", "v")
			c.want(":1", "XDEL", "s", "3")
			want := "[" + oneEntry("s", "2-0") + " " + oneEntry("other", "7-0") + "]"
			for _, run := range []way{plainly, inMulti, inScript} {
				for _, head := range []string{"XREAD", "XREAD COUNT 5 BLOCK 0"} {
					if got := show(run(c, strings.Fields(head+" STREAMS s none other + + +"))[0]); got != want {
						t.Errorf("%s: %s", head, got)
					}
				}
			}
			c.want(":2", "XTRIM", "s", "MAXLEN", "0")
			c.want("nilarray", "XREAD", "STREAMS", "s", "+")
			c.want("OK", "XGROUP", "CREATE", "s", "g", "0")
			c.want("-"+string(resp.ErrLastEntryOfGroup), strings.Fields("XREADGROUP GROUP g x STREAMS s +")...)
		})
	})
}

// As in Redis, a reader that has waited gets only the last of the entries that were added together.
func TestReadWaitsForLastEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, w := range streamTowns(t) {
			c := w.servers[0].dialForward()
			c.want(`"1-0"`, "XADD", "s", "1", "f", "v")
			c.want(":1", "XDEL", "s", "1")
			var readers []*client
			for _, r := range w.servers {
				readers = append(readers, r.waits(r.dialForward(), "1", strings.Fields("XREAD BLOCK 0 STREAMS other s + +")...))
			}
			inMulti(c, strings.Fields("XADD s 2 f v"), strings.Fields("XADD s 3 f v"))
			for _, reader := range readers {
				reader.next("[" + oneEntry("s", "3-0") + "]")
			}
		}
	})
}

func TestScriptsDoNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inDatabase3(t, func(_ *rig, c *client) {
			c.want(":4", "RPUSH", "l", "a", "b", "c", "d")
			c.want(":2", "ZADD", "z", "0.1", "a", "2", "b")
			var commands [][]string
			var want []string
			for _, step := range [][2]string{
				{"BLPOP none l 0", `["l" "a"]`}, {"BRPOP l 0", `["l" "d"]`}, {"BLMOVE l to LEFT LEFT 0", `"b"`}, {"BRPOPLPUSH l to 0", `"c"`},
				{"BZPOPMIN z 0", `["z" "a" "0.1"]`}, {"BZPOPMAX none z 0", `["z" "b" "2"]`},
				{"BLPOP l 0", "nil"}, {"BRPOP l 0", "nil"}, {"BLMOVE l to LEFT LEFT 0", "nil"}, {"BRPOPLPUSH l to 0", "nil"},
				{"BZPOPMIN z 0", "nil"}, {"BZPOPMAX z 0", "nil"}, {"BLPOP l -1", "-" + string(resp.ErrTimeoutNeg)},
				{"WAIT 9 0", ":0"}, {"WAITAOF 1 9 0", "[:0 :0]"},
				{"WAIT x 0", "-" + string(resp.ErrNotInteger)}, {"WAITAOF 0 0 -1", "-" + string(resp.ErrTimeoutNeg)},
			} {
				commands, want = append(commands, strings.Fields(step[0])), append(want, step[1])
			}
			for i, reply := range inScript(c, commands...) {
				if show(reply) != want[i] {
					t.Errorf("%s: %s, want %s", commands[i], show(reply), want[i])
				}
			}
			c.want(`["c" "b"]`, "LRANGE", "to", "0", "-1")
			c.want("-ERR Write commands are not allowed from read-only scripts.", "EVAL_RO", "return redis.pcall('blpop', 'to', 0)", "0")
		})
	})
}

func TestScriptClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inDatabase3(t, func(_ *rig, c *client) {
			c.want(":1", "EVAL", "local from = os.clock() while os.clock() - from < 0.002 do end return os.clock() > from", "0")
			c.want(`["clock"]`, "EVAL", "local t = {} for name in pairs(os) do t[#t+1] = name end return t", "0")
			c.want(`"clock"`, "FUNCTION", "LOAD", "REPLACE", "#!lua name=clock\nredis.register_function('f', function() return type(os.clock()) end)")
			c.want(`"number"`, "FCALL", "f", "0")
			if got := c.do("FUNCTION", "LOAD", "#!lua name=early\nos.clock()"); !strings.Contains(got.Str, "nonexistent global variable 'os'") {
				t.Errorf("the clock while a library is loaded: %s", show(got))
			}
			// Each evaluation finds a further key. It must name the earlier ones as before, or the script would never end.
			const names = `local keys = {}
			for i = 1, 5 do
				local from = os.clock()
				repeat keys[i] = os.clock() until keys[i] > from
				redis.call('incr', keys[i])
			end
			return redis.call('exists', unpack(keys))`
			c.want(":5", "EVAL", names, "0")
			c.want(":5", "DBSIZE")
		})
	})
}

func TestEachNodeIsAShard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seen := map[string]bool{}
		for _, r := range newTown(t, 3, 3).servers {
			id := r.dialCluster().do("CLUSTER", "MYSHARDID").Str
			if len(id) != 40 || seen[id] {
				t.Errorf("shard %q after %v", id, seen)
			}
			seen[id] = true
			r.dialForward().want("-"+string(resp.ErrClusterDisabled), "CLUSTER", "MYSHARDID")
		}
	})
}
