package script_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
	"github.com/rondokv/rondo/test/servertest"
)

// callEach is a script that runs each of its arguments as a command on KEYS[1], and returns the replies.
const callEach = `local replies = {}
for i, line in ipairs(ARGV) do
  local args = {}
  for word in line:gmatch('%S+') do args[#args+1] = word end
  table.insert(args, 2, KEYS[1])
  replies[i] = redis.call(unpack(args))
end
return replies`

// adding returns the line that adds the elements e<from> to e<to-1>. The number is also the score or the value.
func adding(verb string, from, to int) string {
	var b strings.Builder
	b.WriteString(verb)
	for i := from; i < to; i++ {
		switch verb {
		case "ZADD":
			fmt.Fprintf(&b, " %d e%d", i, i)
		case "HSET":
			fmt.Fprintf(&b, " e%d %d", i, i)
		default:
			fmt.Fprintf(&b, " e%d", i)
		}
	}
	return b.String()
}

func onKey(key, line string) []string { return slices.Insert(strings.Fields(line), 1, key) }

// standaloneAndRing runs a test with a client of a standalone node, and with one of a ring of three.
func standaloneAndRing(t *testing.T, test func(t *testing.T, c *servertest.Client)) {
	servertest.RunVirtual(t, "standalone", func(t *testing.T) {
		r := servertest.NewServer(t)
		test(t, r.DialForward())
	})
	servertest.RunVirtual(t, "ring", func(t *testing.T) {
		r := servertest.NewCluster(t, 3, 3).Servers[0]
		test(t, r.DialForward())
	})
}

// Commands on a large collection reply the same in a script and in a transaction as one by one.
func TestLargeCollectionsInScripts(t *testing.T) {
	manyWrites := slices.Repeat([]string{"EXPIRE 1000"}, 70) // more than a script has stamps for at first, so it runs again
	cases := []struct {
		name, stored string
		lines        []string
	}{
		{"whole set", adding("SADD", 0, 600), append([]string{"SMEMBERS", "SPOP 0"}, manyWrites...)},
		{"whole hash", adding("HSET", 0, 600), append([]string{"HGETALL", "HVALS"}, manyWrites...)},
		{"whole list", adding("RPUSH", 0, 600), append([]string{"LRANGE 0 -1"}, manyWrites...)},
		{"whole sorted set, then a rank", adding("ZADD", 0, 600), append([]string{"ZRANGE 0 -1", "ZRANK e300"}, manyWrites...)},
		{"far ranks of a new sorted set", "DEL", []string{"ZADD 7 a", "ZREMRANGEBYRANK 2000 1000000", "ZCARD", "ZREVRANGE 2000 2001"}},
		{"far ranks of a new large sorted set", "DEL", []string{adding("ZADD", 0, 1100), "ZRANGE 1050 1052", "ZREVRANGE 1050 1052"}},
		{"a member added above the stored ones", adding("ZADD", 0, 1100), []string{"ZADD 5000 top", "ZRANGE 1099 1200"}},
		{"a member added below the stored ones", adding("ZADD", 0, 1100), []string{"ZADD -5 bottom", "ZREVRANGE 1099 1200"}},
		{"a sorted set grows to a far rank", adding("ZADD", 0, 1000), []string{adding("ZADD", 1000, 1010), "ZRANGE 1005 1007"}},
		{"ranks after DEL", adding("ZADD", 0, 1100), []string{"ZCOUNT 0 100", "DEL", "ZADD 50 a 60 b", "ZRANK b", "ZREVRANK b", "ZCOUNT 0 100", "ZRANGE 1001 1005"}},
		{"ranks after an expiry", adding("ZADD", 0, 600), []string{"PEXPIRE 0", "ZCOUNT 0 100", "ZADD 50 e7", "ZRANK e7"}},
		{"places after DEL", adding("RPUSH", 0, 1100), []string{"LINDEX 1050", "DEL", "LINDEX 1050", adding("LPUSH", 0, 1100), "LINDEX 1050"}},
	}
	column := 0
	standaloneAndRing(t, func(t *testing.T, c *servertest.Client) {
		column++
		for i, tc := range cases {
			if servertest.ThinnedOut(i, column) {
				continue
			}
			key := func(way string) string {
				c.Do(onKey(way+strconv.Itoa(i), tc.stored)...)
				return way + strconv.Itoa(i)
			}
			single, scripted, queued := key("single"), key("script"), key("multi")
			var want []resp.Value
			for _, line := range tc.lines {
				want = append(want, c.Do(onKey(single, line)...))
			}
			got := map[string]resp.Value{"script": c.Do(append([]string{"EVAL", callEach, "1", scripted}, tc.lines...)...)}
			c.Do("MULTI")
			for _, line := range tc.lines {
				c.Do(onKey(queued, line)...)
			}
			got["transaction"] = c.Do("EXEC")
			for way, replies := range got {
				if servertest.Show(replies) != servertest.Show(resp.Array(want...)) {
					t.Errorf("%s, in a %s:\n got %.300s\nwant %.300s", tc.name, way, servertest.Show(replies), servertest.Show(resp.Array(want...)))
				}
			}
		}
	})
}

// LTRIM removes more elements than an operation asks for as a run.
func TestTrimOfVeryMany(t *testing.T) {
	if testing.Short() {
		t.Skip("builds a list of 100,000 elements")
	}
	r := servertest.NewServer(t)
	c := r.DialForward()
	c.Want(":100020", onKey("l", adding("RPUSH", 0, 100_020))...)
	c.Want("OK", "LTRIM", "l", "100010", "-1")
	c.Want(":10", "LLEN", "l")
}

// A script sees one instant, although a key or its fields expire while it runs. In each case two commands must tell the same number.
func TestExpiryDuringScript(t *testing.T) {
	const expiresIn = "150"
	cases := []struct{ stored, expire, before, after string }{
		{adding("ZADD", 0, 600), "PEXPIRE " + expiresIn, "ZCARD", "ZCOUNT -inf +inf"},
		{adding("HSET", 0, 1), "HPEXPIRE " + expiresIn + " FIELDS 1 e0", "HEXISTS e0", "HLEN"},
	}
	table := corecmd.NewTable(command.DefaultLimits())
	for _, tc := range cases {
		synctest.Test(t, func(t *testing.T) {
			w, moveClocks := servertest.NewClusterWithClock(t, 1)
			r, c := w.Servers[0], w.Dial(0)
			c.Do(onKey("k", tc.stored)...)
			c.Do(onKey("k", tc.expire)...)
			expiry := r.Node.NowMillis() + 150 // expiresIn
			call := func(s *command.Steps, line string) resp.Value {
				var args [][]byte
				for _, word := range onKey("k", strings.ToLower(line)) {
					args = append(args, []byte(word))
				}
				op, _ := table[string(args[0])].Parse(args, 0)
				return s.Call(op)
			}
			sawElements := false // the script may run again, at a later instant
			script := &bareOp{op: command.NewProgram([]object.KeyRef{{Name: []byte("k")}}, func(s *command.Steps) resp.Value {
				before := call(s, tc.before)
				sawElements = sawElements || before.Int > 0
				for r.Node.NowMillis() <= expiry {
					moveClocks()
				}
				c.Do("SET", "{clock}moves", "1")
				return resp.Array(before, call(s, tc.after))
			})}
			script.call.Op, script.call.Slot, script.call.Write = script, command.Slot([]byte("k")), true
			r.Node.Start(&script.call)
			r.Node.Finish([]*cluster.Call{&script.call})
			if got := script.reply.Elems; script.call.Err != nil || !sawElements || len(got) != 2 || got[0].Int != got[1].Int {
				t.Errorf("%s and %s: %s, %v", tc.before, tc.after, servertest.Show(script.reply), script.call.Err)
			}
		})
	}
}

// A replica that has missed writes answers far ranks with what the other replicas know, in a script too.
func TestFarRanksAtStaleReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		for i, tc := range []struct{ missed, read, want string }{
			{"ZADD 5000 top", "ZRANGE 1099 1200", `["e1099" "top"]`},
			{"ZADD -5 bottom", "ZREVRANGE 1099 1200", `["e0" "bottom"]`},
			{"ZADD -5 bottom 5000 top", "ZRANGE 1101 1200", `["top"]`},
			{"DEL", "ZCOUNT 0 100", ":0"},
		} {
			for j, scripted := range []bool{false, true} {
				if servertest.ThinnedOut(i, j) {
					continue
				}
				key := fmt.Sprint(scripted, i)
				replicas := w.PreferenceList(key)
				primary, stale := w.Servers[replicas[0]-1], w.Servers[replicas[1]-1]
				c := primary.DialForward()
				c.Do(append([]string{"AT", "ALL"}, onKey(key, adding("ZADD", 0, 1100))...)...)
				w.Muted[replicas[1]-1].Store(true)
				c.Do(onKey(key, tc.missed)...)
				w.Muted[replicas[1]-1].Store(false)
				if c = stale.DialForward(); scripted {
					c.Want("["+tc.want+"]", "EVAL_RO", callEach, "1", key, tc.read)
				} else {
					c.Want(tc.want, onKey(key, tc.read)...)
				}
			}
		}
	})
}
