package command_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"regexp"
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

// longIdle is an idle time, in ms, that no test reaches by waiting.
const longIdle = 1_000_000

// groupLines makes random commands on the groups of two streams.
type groupLines struct {
	*rand.Rand
	added int
}

func (g *groupLines) pick(words ...string) string { return words[g.IntN(len(words))] }

func (g *groupLines) id() string { return strconv.Itoa(max(g.added+1-g.IntN(1+g.IntN(30)), 0)) }

func (g *groupLines) ids() string { return g.id() + " " + g.id() + g.pick("", " "+g.id()+" "+g.id()) }

// next returns one or more commands. A consumer is created before its use: Redis 7.2 creates it on every attempt to read or claim, and
// Redis 7.0 only if it gets an entry.
func (g *groupLines) next() []string {
	key, name, consumer := g.pick("{c}a", "{c}a", "{c}a", "{c}b"), g.pick("g", "g", "g", "g\xff"), g.pick("x", "xx", "y")
	group, count, idle := key+" "+name, g.pick("", " COUNT 1", " COUNT 2", " COUNT 12"), g.pick("0", "0", strconv.Itoa(longIdle))
	as := func(format string, args ...any) []string {
		return []string{
			"XGROUP CREATECONSUMER {c}a " + name + " " + consumer, "XGROUP CREATECONSUMER {c}b " + name + " " + consumer, fmt.Sprintf(format, args...),
		}
	}
	switch n := g.IntN(100); {
	case n < 22:
		g.added++
		return []string{fmt.Sprintf("XADD %s %d f %s", key, g.added, strings.Repeat("v", 1+g.IntN(100)))}
	case n < 36:
		return as("XREADGROUP GROUP %s %s%s%s STREAMS %s %s", name, consumer, count, g.pick("", "", "", " NOACK"), key, g.pick(">", ">", "0", g.id()))
	case n < 39:
		return as("XREADGROUP GROUP %s %s%s STREAMS {c}a %s > %s", name, consumer, count, key, g.pick(">", "0"))
	case n < 47:
		return []string{"XACK " + group + " " + g.ids()}
	case n < 55:
		return as("XCLAIM %s %s %s %s%s%s%s", group, consumer, idle, g.ids(), g.pick("", " FORCE"), g.pick("", " JUSTID"),
			g.pick("", " IDLE 1000000", " IDLE 1000000", " RETRYCOUNT 7", " TIME -1", " LASTID "+g.id()))
	case n < 61:
		return as("XAUTOCLAIM %s %s %s %s%s%s", group, consumer, idle, g.pick("-", g.id(), "("+g.id()), count, g.pick("", " JUSTID"))
	case n < 69:
		return []string{fmt.Sprintf("XPENDING %s %s%s %s %s%s", group, g.pick("", "IDLE "+idle+" "), g.pick("-", g.id()), g.pick("+", "+", g.id()),
			g.pick("1", "3", "100"), g.pick("", " "+consumer))}
	case n < 84:
		return []string{g.pick("XPENDING "+group, "XINFO GROUPS "+key, "XINFO GROUPS "+key, "XINFO CONSUMERS "+group, "XINFO STREAM "+key+" FULL"+count)}
	case n < 91:
		return []string{"XGROUP CREATE " + group + g.pick(" 0", " $", " "+g.id()) + g.pick("", " MKSTREAM") + g.pick("", "", " ENTRIESREAD 1")}
	case n < 94:
		return []string{"XGROUP SETID " + group + g.pick(" 0", " $", " "+g.id()) + g.pick("", "", " ENTRIESREAD 0")}
	case n < 97:
		return []string{g.pick("XDEL "+key+" "+g.id(), "XTRIM "+key+" MAXLEN "+g.pick("0", "5", "20"))}
	}
	return []string{g.pick("XGROUP DELCONSUMER "+group+" "+consumer, "XGROUP DELCONSUMER "+group+" "+consumer, "XGROUP DESTROY "+group)}
}

// timeless shows a reply without what depends on the clock or on the version of Redis. Of an idle time only the multiples of longIdle remain.
// It also leaves out the given fields.
func timeless(v resp.Value, without ...string) string {
	if len(v.Elems) == 0 {
		return servertest.Show(v)
	}
	var parts []string
	for i := 0; i < len(v.Elems); i++ {
		switch e := v.Elems[i]; {
		case slices.Contains([]string{"idle", "inactive", "seen-time", "active-time", "radix-tree-keys", "radix-tree-nodes"}, e.Str), slices.Contains(without, e.Str):
			i++
		case e.Kind == resp.KindInt && i == len(v.Elems)-2 && v.Elems[i+1].Kind == resp.KindInt:
			if e.Int > 1000*longIdle { // a time of delivery
				e.Int = time.Now().UnixMilli() + longIdle/2 - e.Int
			}
			parts = append(parts, fmt.Sprint("idle ", e.Int/longIdle))
		default:
			parts = append(parts, timeless(e, without...))
		}
	}
	return "[" + strings.Join(parts, " ") + "]"
}

// Random commands on groups get the replies that Redis gives, wherever they run.
func TestGroupsAsInRedis(t *testing.T) {
	rounds := testseed.Size(200, 75)
	if os.Getenv("RONDO_GROUPS_FULL") != "" {
		rounds = 3000
	}
	redis, now := realRedis(t, false), time.Now()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(now)) // timeless compares the times of Redis with the present
		redis.T = t
		lone := servertest.NewServer(t)
		_, forwarding := dialFor(servertest.NewCluster(t, 3, 2), "{c}")
		g := &groupLines{Rand: rand.New(rand.NewPCG(testseed.First(), 35))}
		servers := []*servertest.Client{lone.DialForward(), forwarding}
		skips := regexp.MustCompile("XDEL|XTRIM|ENTRIESREAD|LASTID")
		for round := range rounds {
			var commands [][]string
			if round%50 == 0 {
				commands = append(commands, []string{"DEL", "{c}a", "{c}b"})
			}
			// Redis 7.0 miscounts once a group has skipped entries. TestLagIsWhatIsLeft in package command checks the counts of such groups.
			var miscounted []string
			if round%200 >= 50 {
				miscounted = []string{"entries-read", "lag"}
			}
			for n := len(commands) + 1 + g.IntN(15); len(commands) < n; {
				for _, line := range g.next() {
					if miscounted != nil || !skips.MatchString(line) {
						commands = append(commands, strings.Fields(line))
					}
				}
			}
			run := []servertest.Runner{servertest.Plainly, servertest.InMulti, inScript}[round%3]
			want := run(redis, commands...)
			for server, c := range servers {
				for i, got := range run(c, commands...) {
					if timeless(got, miscounted...) != timeless(want[i], miscounted...) {
						t.Fatalf("round %d, server %d, command %d of %q\nredis %s\nrondo %s", round, server, i, commands, servertest.Show(want[i]), servertest.Show(got))
					}
				}
			}
		}
	})
}

// In a cluster a script runs several times, and each run may generate other ids. The names of pending rows depend on them.
func TestGroupsOverGeneratedIDs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const script = `local id = redis.call('XADD', KEYS[1], '*', 'f', 'v')
		redis.call('INFO', 'persistence') -- the next run has another time
		redis.call('XREADGROUP', 'GROUP', 'g', 'x', 'STREAMS', KEYS[1], '>')
		return redis.call('XACK', KEYS[1], ARGV[1], id)`
		w, _ := servertest.NewClusterWithClock(t, 2)
		c, _ := dialFor(w, "{c}")
		const n = 3000
		fillGroup(c, n)
		key := keyed("S", strconv.Itoa(n))[0]
		c.Do("XGROUP", "SETID", key, "g", "$")
		before := w.RowsRead.Load()
		c.Want(":1", "EVAL", script, "1", key, "g")
		if rows := w.RowsRead.Load() - before; rows > n {
			t.Errorf("the script has read %d rows", rows)
		}
		c.Want(":0", "EVAL", script, "1", key, "idle") // no range has the pending row of that group
	})
}

// Consumers that read at the same time share the entries: none is delivered twice, and none is left.
func TestConsumersShareEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const entries, consumers = 300, 12
		w := servertest.NewBusyCluster(t, 3, 3)
		c := w.Servers[0].DialForward()
		c.Want("OK", "XGROUP", "CREATE", "{c}s", "g", "0", "MKSTREAM")
		for i := range entries {
			c.Do("XADD", "{c}s", strconv.Itoa(i+1), "f", "v")
		}
		var readers sync.WaitGroup
		got := make([][]string, consumers)
		for i := range consumers {
			reader := w.Servers[i%3].DialForward()
			readers.Go(func() {
				for {
					v := reader.Do("XREADGROUP", "GROUP", "g", strconv.Itoa(i), "COUNT", "2", "STREAMS", "{c}s", ">")
					if v.IsError() {
						t.Error(v.Str)
					}
					if len(v.Elems) == 0 {
						return
					}
					got[i] = append(got[i], deliveredIDs(v)...)
				}
			})
		}
		readers.Wait()
		all := slices.Sorted(slices.Values(slices.Concat(got...)))
		if n := len(all); n != entries || len(slices.Compact(all)) != entries {
			t.Errorf("%d deliveries of %d entries", n, entries)
		}
		if pending := c.Do("XPENDING", "{c}s", "g").Elems[0].Int; pending != entries {
			t.Errorf("%d entries are pending, want %d", pending, entries)
		}
	})
}

// Waiting consumers take turns, and each group gets every entry. A destroyed group ends the wait.
func TestConsumersWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 2)
		r := w.Servers[0]
		c := r.DialForward()
		for _, name := range []string{"g", "h"} {
			c.Want("OK", "XGROUP", "CREATE", "s", name, "$", "MKSTREAM")
			c.Want("OK", "XGROUP", "CREATE", "other", name, "$", "MKSTREAM")
		}
		var readers []*servertest.Client
		for i, name := range []string{"g", "g", "h", "g"} {
			readers = append(readers, r.DialBlocked(c, strconv.Itoa(i+1), "XREADGROUP", "GROUP", name, strconv.Itoa(i), "BLOCK", "0", "STREAMS", "other", "s", ">", ">"))
		}
		c.Do("XADD", "s", "1", "f", "v")
		readers[0].Next("[" + oneEntry("s", "1-0") + "]")
		readers[2].Next("[" + oneEntry("s", "1-0") + "]")
		c.Do("XADD", "other", "2", "f", "v")
		readers[1].Next("[" + oneEntry("other", "2-0") + "]")
		c.Want(":1", "XGROUP", "DESTROY", "s", "g")
		readers[3].Next("-NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option")
	})
}

// deliveredIDs returns the ids in a reply of XREADGROUP on one stream.
func deliveredIDs(v resp.Value) (ids []string) {
	if len(v.Elems) > 0 {
		for _, e := range v.Elems[0].Elems[1].Elems {
			ids = append(ids, e.Elems[0].Str)
		}
	}
	return ids
}

// splitAndHeal runs the commands of each side on one of two nodes while the other is down. A side's writes are later than those of the side before.
func splitAndHeal(w *servertest.Cluster, version uint64, sides [2][]string) {
	w.T.Helper()
	for i, lines := range sides {
		w.Down[i].Store(false)
		w.Kill(1-i, version+uint64(i))
		c := w.Servers[i].DialForward()
		for _, line := range lines {
			if v := c.Do(strings.Fields("AT ONE " + line)...); v.IsError() && !strings.Contains(v.Str, "GROUP") {
				w.T.Fatalf("side %d: %s: %s", i, line, v.Str)
			}
		}
		ended := time.Now().UnixMilli()
		servertest.Eventually(w.T, "the clock goes on", func() bool { return time.Now().UnixMilli() > ended })
	}
	w.Down[0].Store(false)
	w.Nodes[0].PeerUp(object.NodeID(2))
	w.Nodes[1].PeerUp(object.NodeID(1))
	w.UpdateTopology(version + 2)
}

// atAll runs a command on both replicas.
func atAll(c *servertest.Client, line string) resp.Value {
	c.T.Helper()
	v := c.Do(strings.Fields("AT ALL " + line)...)
	if v.IsError() {
		c.T.Fatalf("%s: %s", line, v.Str)
	}
	return v
}

// newGroupCluster returns two replicas whose messages take time. After a split, a read of a group may be repeated until a timer has fired.
func newGroupCluster(t *testing.T) *servertest.Cluster {
	return servertest.StartCluster(t, servertest.ClusterOptions{Nodes: 2, Replicas: 2, Latency: time.Millisecond})
}

func TestGroupsAfterSplit(t *testing.T) {
	const read = "XREADGROUP GROUP g "
	for name, story := range map[string]struct {
		sides [2][]string
		then  []string // commands and their replies
	}{
		"both sides deliver and acknowledge": {
			[2][]string{{read + "x STREAMS s >", "XACK s g 1"}, {read + "y COUNT 1 STREAMS s >", "XACK s g 2"}},
			[]string{
				"XPENDING s g", `[:2 "3-0" "4-0" [["x" "1"] ["y" "1"]]]`,
				read + "x STREAMS s 0", `[["s" [["4-0" ["f" "v"]]]]]`,
				"XPENDING s g - + 9 y", `[["3-0" "y" idle 0 :1]]`,
				"XGROUP DELCONSUMER s g x", ":1",
				"XPENDING s g", `[:1 "3-0" "3-0" [["y" "1"]]]`,
			},
		},
		"a deleted consumer gets entries": {
			[2][]string{{read + "x COUNT 1 STREAMS s >"}, {"XGROUP DELCONSUMER s g x"}},
			[]string{"XINFO CONSUMERS s g", `[["name" "x" "pending" :1]]`, "XGROUP DELCONSUMER s g x", ":1", "XINFO CONSUMERS s g", "[]"},
		},
		"a group is made anew": {
			[2][]string{{read + "y STREAMS s >", "XCLAIM s g z 0 1"}, {"XGROUP DESTROY s g", "XGROUP CREATE s g 3"}},
			[]string{
				"XPENDING s g", "[:0 nil nil nilarray]", "XINFO CONSUMERS s g", "[]", "XACK s g 1 3 4", ":0",
				read + "y STREAMS s 0", `[["s" []]]`, read + "y STREAMS s >", `[["s" [["4-0" ["f" "v"]]]]]`,
			},
		},
		"an entry is late": {
			[2][]string{{"XADD s 5 f v"}, {"XADD s 6 f v", read + "x NOACK STREAMS s >"}},
			[]string{
				"XINFO GROUPS s", `[["name" "g" "consumers" :1 "pending" :2 "last-delivered-id" "6-0" "entries-read" :5 "lag" :1]]`,
				read + "x STREAMS s >", `[["s" [["5-0" ["f" "v"]]]]]`,
				"XINFO GROUPS s", `[["name" "g" "consumers" :1 "pending" :3 "last-delivered-id" "6-0" "entries-read" :6 "lag" :0]]`,
			},
		},
	} {
		servertest.RunVirtual(t, name, func(t *testing.T) {
			w := newGroupCluster(t)
			c := w.Servers[0].DialForward()
			for _, line := range []string{"XADD s 1 f v", "XADD s 2 f v", "XADD s 3 f v", "XADD s 4 f v", "XGROUP CREATE s g 0", read + "x COUNT 2 STREAMS s >"} {
				atAll(c, line)
			}
			splitAndHeal(w, 2, story.sides)
			for i := 0; i < len(story.then); i += 2 {
				if got := timeless(atAll(c, story.then[i])); got != story.then[i+1] {
					t.Errorf("%s: %s, want %s", story.then[i], got, story.then[i+1])
				}
			}
		})
	}
}

// Whatever two sides have done, all views of the pending entries agree afterwards, and the group can be drained.
func TestGroupsAgreeAfterAnySplit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newGroupCluster(t)
		c := w.Servers[0].DialForward()
		g := &groupLines{Rand: rand.New(rand.NewPCG(testseed.First(), 36))}
		for round := range uint64(testseed.Size(10, 3)) {
			atAll(c, "XGROUP CREATE {c}a "+fmt.Sprint(round)+" 0 MKSTREAM")
			var sides [2][]string
			for i := range 200 {
				sides[i%2] = append(sides[i%2], g.next()...)
				if g.IntN(5) == 0 {
					sides[i%2] = append(sides[i%2], g.pick("XNACK {c}a g FAIL IDS 1 "+g.id(), "XREADGROUP GROUP g y COUNT 2 CLAIM 0 STREAMS {c}a >"))
				}
			}
			for i := range sides {
				sides[i] = slices.DeleteFunc(sides[i], func(line string) bool { return strings.HasPrefix(line, "XINFO") })
			}
			splitAndHeal(w, 2+3*round, sides)
			c.Do("AT", "ALL", "XGROUP", "CREATE", "{c}a", "g", "0")
			checkPendingViews(t, c, "{c}a", "g")
		}
		atAll(c, "XGROUP SETID {c}a g 0")
		atAll(c, "XREADGROUP GROUP g x STREAMS {c}a >")
		for _, p := range atAll(c, "XPENDING {c}a g - + 9999").Elems {
			atAll(c, "XACK {c}a g "+p.Elems[0].Str)
		}
		if checkPendingViews(t, c, "{c}a", "g") != 0 {
			t.Error("entries are still pending")
		}
	})
}

// Many pending entries are counted by the store. The counts follow acknowledgements and claims, and a split does not make them wrong.
func TestManyPendingAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newGroupCluster(t)
		c := w.Servers[0].DialForward()
		fillGroup(c, 600)
		const key = "{c}S600"
		check := func(want int) {
			t.Helper()
			if got := checkPendingViews(t, c, key, "g"); got != want {
				t.Errorf("%d entries are pending, want %d", got, want)
			}
		}
		check(600)
		atAll(c, "XACK "+key+" g 1 300 600")
		atAll(c, "XAUTOCLAIM "+key+" g y 0 100 COUNT 280")
		check(597)
		splitAndHeal(w, 2, [2][]string{{"XCLAIM " + key + " g y 0 2 3", "XACK " + key + " g 4"}, {"XCLAIM " + key + " g z 0 2", "XACK " + key + " g 3 5"}})
		check(594) // with stale owned rows, which the reads of history remove
		check(594)
		splitAndHeal(w, 5, [2][]string{{"XCLAIM " + key + " g gone 0 7"}, {"XGROUP CREATECONSUMER " + key + " g gone", "XGROUP DELCONSUMER " + key + " g gone"}})
		check(594)
		atAll(c, "XCLAIM "+key+" g y 0 7")
		splitAndHeal(w, 8, [2][]string{{"XNACK " + key + " g FAIL IDS 3 8 9 10"}, {"XACK " + key + " g 8", "XCLAIM " + key + " g z 0 9"}})
		check(593)
		check(593)
	})
}

// Each replica has kept its counts before hints and a repair bring it the writes of the other side. No entry changes its owner, or a
// wrong count would make the sums differ, and XPENDING would read all rows instead.
func TestCountsAfterRepair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newGroupCluster(t)
		fillGroup(w.Dial(0), 600)
		const group = "{c}S600 g"
		atAll(w.Dial(0), "XGROUP CREATECONSUMER "+group+" y")
		summaries := func() (got [2]string) {
			for i := range got {
				w.Muted[1-i].Store(true)
				c := w.Dial(i)
				c.Want("OK", "CONSISTENCY", "ONE")
				got[i] = c.Pipelined("XPENDING " + group)
				w.Muted[1-i].Store(false)
			}
			return got
		}
		splitAndHeal(w, 2, [2][]string{
			{"XPENDING " + group, "XACK " + group + " 1 2"},
			{"XPENDING " + group, "XACK " + group + " 2 600", "XCLAIM " + group + " y 0 601 602 FORCE"},
		})
		if got := summaries(); got[0] == got[1] {
			t.Fatalf("the replicas agree before the repair: %s", got)
		}
		w.Nodes[0].Repairer().RepairAll(nil)
		time.Sleep(time.Minute)
		const want = `[:599 "3-0" "602-0" [["x" "597"] ["y" "2"]]]`
		if got := summaries(); got != [2]string{want, want} {
			t.Errorf("the replicas have %s", got)
		}
	})
}

// checkPendingViews compares the counts, the list of the group and the lists of its consumers. It returns the number of pending entries.
func checkPendingViews(t *testing.T, c *servertest.Client, key, name string) int {
	t.Helper()
	group, owned := key+" "+name, map[string][]string{}
	all := atAll(c, "XPENDING "+group+" - + 99999").Elems
	for _, p := range all {
		if released := p.Elems[2].Int < 0; !released {
			owned[p.Elems[1].Str] = append(owned[p.Elems[1].Str], p.Elems[0].Str)
		}
	}
	if summary := atAll(c, "XPENDING "+group); summary.Elems[0].Int != int64(len(all)) || len(summary.Elems[3].Elems) != len(owned) {
		t.Errorf("the summary of %d entries is %s", len(all), servertest.Show(summary))
	}
	for _, info := range atAll(c, "XINFO CONSUMERS "+group).Elems {
		consumer := info.Elems[1].Str
		history := deliveredIDs(atAll(c, "XREADGROUP GROUP "+name+" "+consumer+" STREAMS "+key+" 0"))
		if want := owned[consumer]; info.Elems[3].Int != int64(len(want)) || !slices.Equal(history, want) {
			t.Errorf("%s owns %v, but has the history %v and %s", consumer, want, history, servertest.Show(info))
		}
		delete(owned, consumer)
	}
	if len(owned) > 0 {
		t.Errorf("owners that are no consumers: %v", owned)
	}
	return len(all)
}

// In the lines below S is a stream whose group g has delivered half of the entries to the consumer x, and ID is one of those entries.
// Each run has another ID.
var groupCommands = []string{
	"XREADGROUP GROUP g y COUNT 1 STREAMS S >", "XREADGROUP GROUP g x COUNT 20 STREAMS S >", "XREADGROUP GROUP g x COUNT 5 STREAMS S ID",
	"XREADGROUP GROUP g y COUNT 2 STREAMS S 0", "XACK S g ID", "XCLAIM S g z 0 ID", "XAUTOCLAIM S g z 0 ID COUNT 2", "XPENDING S g ID + 5",
	"XPENDING S g - + 2 z", "XGROUP CREATECONSUMER S g ID", "XGROUP DELCONSUMER S g z", "XGROUP CREATE S ID $", "XGROUP SETID S idle ID",
	"XPENDING S g", "XINFO CONSUMERS S g", "XINFO GROUPS S", "XINFO STREAM S FULL",
}

// The commands on a group read as many rows with many pending entries as with few. With RONDO_COST_FULL=1 a million are pending.
func TestRowsReadOfGroups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		small, large := 600, testseed.Size(10_000, 3000)
		if os.Getenv("RONDO_COST_FULL") != "" {
			large = 1_000_000
		}
		for replicas := 1; replicas <= 2; replicas++ {
			w := servertest.NewCluster(t, 2, replicas)
			c, _ := dialFor(w, "{c}")
			fillGroup(c, small)
			fillGroup(c, large)
			id := 100
			rows := func(run servertest.Runner, line string, n int) int64 {
				least := int64(math.MaxInt64)
				for range 2 {
					id++
					args := keyed(strings.ReplaceAll(line+" ", " ID ", fmt.Sprintf(" %d ", id)), strconv.Itoa(n))
					before := w.RowsRead.Load()
					if v := run(c, args)[0]; v.IsError() {
						t.Errorf("%s: %s", line, v.Str)
					}
					least = min(least, w.RowsRead.Load()-before)
				}
				return least
			}
			for place, run := range []servertest.Runner{servertest.Plainly, servertest.InMulti, inScript} {
				for _, line := range groupCommands {
					const slack = 100
					if few, many := rows(run, line, small), rows(run, line, large); many > few+slack {
						t.Errorf("%d replicas, way %d: %s reads %d rows with %d pending and %d with %d", replicas, place, line, few, small, many, large)
					}
				}
			}
		}
	})
}

// fillGroup makes the stream of groupCommands, with n pending entries and 600 new ones.
func fillGroup(c *servertest.Client, n int) {
	c.T.Helper()
	key := keyed("S", strconv.Itoa(n))[0]
	c.Want("OK", "XGROUP", "CREATE", key, "g", "0", "MKSTREAM")
	c.Want("OK", "XGROUP", "CREATE", key, "idle", "0")
	const batch = 200
	for from := 0; from < n+600; from += batch {
		c.Want("nil", "EVAL", "for i = 1, ARGV[2] do redis.call('XADD', KEYS[1], ARGV[1] + i, 'f', 'v') end", "1", key, strconv.Itoa(from), strconv.Itoa(batch))
		if from < n && len(deliveredIDs(c.Do("XREADGROUP", "GROUP", "g", "x", "COUNT", strconv.Itoa(batch), "STREAMS", key, ">"))) != batch {
			c.T.Fatal("the group has not delivered the new entries")
		}
	}
}

// XINFO of many groups reads the rows of the groups, and not the entries. Replicas compare one digest instead of the ranges of each group.
func TestInfoOfManyGroupsCostsItsReply(t *testing.T) {
	const groups, entries = 150, 4000
	for _, nodes := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			w := servertest.NewSettledCluster(t, nodes, nodes)
			c := w.Dial(0)
			c.Do("EVAL", fmt.Sprintf(`for i = 1, %d do redis.call('XADD', KEYS[1], i, 'f', 'v') end for i = 1, %d do
				redis.call('XGROUP', 'CREATE', KEYS[1], i, 0) redis.call('XREADGROUP', 'GROUP', i, 'c', 'COUNT', 1 + i %% 3, 'STREAMS', KEYS[1], '>') end`,
				entries, groups), "1", "s")
			c.Want(fmt.Sprint(":", entries), "AT", "ALL", "XLEN", "s")
			synctest.Wait()
			var ranges atomic.Int64
			w.Lose.Store(new(func(_, _ object.NodeID, m peerwire.Message) bool {
				if read, ok := m.(*peerwire.Read); ok && len(read.Keys) > 0 {
					ranges.Add(int64(len(read.Keys[0].Runs)))
				}
				return false
			}))
			before := w.RowsRead.Load()
			info := c.Do("XINFO", "GROUPS", "s")
			if rows := w.RowsRead.Load() - before; rows > 20*groups || ranges.Load() > groups || len(info.Elems) != groups {
				t.Errorf("%d nodes: %d rows read and %d ranges sent for %d groups", nodes, rows, ranges.Load(), len(info.Elems))
			}
			for _, g := range info.Elems {
				name, _ := resp.ParseInt([]byte(g.Elems[1].Str))
				if pending := 1 + name%3; g.Elems[3].Int != 1 || g.Elems[5].Int != pending || g.Elems[11].Int != entries-pending {
					t.Fatalf("%d nodes: %s", nodes, servertest.Show(g))
				}
			}
			if got := servertest.InMulti(c, strings.Fields("XINFO GROUPS s"))[0]; servertest.Show(got) != servertest.Show(info) {
				t.Errorf("%d nodes: another reply in MULTI", nodes)
			}
		})
	}
}
