package command_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testseed"
)

func TestDeleteManyEntriesByPolicy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 300
		ids := []string{"IDS", strconv.Itoa(n)}
		for i := range n {
			ids = append(ids, strconv.Itoa(i+1))
		}
		thirds := func(a, b, c string) string {
			return fmt.Sprint(strings.Fields(strings.Repeat(a+" ", n/3) + strings.Repeat(b+" ", n/3) + strings.Repeat(c+" ", n/3)))
		}
		for _, nodes := range []int{1, 3} {
			c := servertest.NewCluster(t, nodes, nodes).Servers[0].DialForward()
			for i, run := range []servertest.Runner{servertest.Plainly, servertest.InMulti, inScript} {
				key := fmt.Sprint("{c}", i)
				line := func(text string) []string { return strings.Fields(strings.ReplaceAll(text, " K", " "+key)) }
				fillStream(c, key, n+1)
				// The group h does not need the first third of the entries. The second third is pending in it, and the last third is unread.
				servertest.Plainly(c, line("XGROUP CREATE K g 0"), line("XGROUP CREATE K h 100"),
					line("XREADGROUP GROUP g c STREAMS K >"), line("XREADGROUP GROUP h c COUNT 100 STREAMS K >"))
				got := run(c, append(line("XACKDEL K g ACKED"), ids...), line("XLEN K"),
					append(line("XDELEX K DELREF"), ids...), line("XLEN K"), line("XPENDING K h - + 1"))
				want := fmt.Sprintf("[%s :201 %s :1 []]", thirds(":1", ":2", ":2"), thirds(":-1", ":1", ":1"))
				if shown := servertest.Show(resp.Array(got...)); shown != want {
					t.Errorf("%d nodes, way %d: %s, want %s", nodes, i, shown, want)
				}
				if info := servertest.Show(c.Do("XINFO", "STREAM", key)); !strings.Contains(info, `"max-deleted-entry-id" "300-0"`) {
					t.Errorf("%d nodes, way %d: %s", nodes, i, info)
				}
			}
		}
	})
}

func TestEventsOfDeletionsByPolicy(t *testing.T) {
	r := servertest.NewServer(t, func(o *server.Options) { o.Settings.KeyEvents = "Ktg" })
	c, s := r.DialForward(), r.DialForward()
	fillStream(c, "s", 2)
	c.Do("XGROUP", "CREATE", "s", "g", "0")
	c.Do("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">")
	s.Do("PSUBSCRIBE", "__key*")
	c.Want("[:2]", "XDELEX", "s", "ACKED", "IDS", "1", "1")
	c.Want("[:1]", "XDELEX", "s", "IDS", "1", "1")
	c.Want("[:1]", "XACKDEL", "s", "g", "IDS", "1", "1") // only acknowledges
	c.Want("[:1]", "XACKDEL", "s", "g", "IDS", "1", "2")
	c.Want(":1", "DEL", "s")
	for _, name := range []string{"xdel", "xdel", "del"} {
		s.NextEvents("__keyspace@0__:s " + name)
	}
}

// The trims are larger than the number of rows that a plain trim deletes itself.
func TestTrimManyEntriesByPolicy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		steps := []struct{ line, want string }{
			{"XTRIM K ACKED MAXLEN 0", ":1298"},
			{"XRANGE K - 1300", `[["1100-0" ["f" "v"]] ["1200-0" ["f" "v"]]]`},
			{"XADD K ACKED MINID 2000 2501 f v", `"2501-0"`},
			{"XLEN K", ":1203"},
			{"XTRIM K DELREF MAXLEN 1", ":1202"},
			{"XPENDING K g - + 1", "[]"},
			{"XLEN K", ":1"},
		}
		for _, nodes := range []int{1, testseed.Size(3, 2)} {
			c := servertest.NewCluster(t, nodes, nodes).Servers[0].DialForward()
			for i, run := range []servertest.Runner{servertest.Plainly, servertest.InMulti, inScript} {
				key := fmt.Sprint("{c}", i)
				line := func(text string) []string { return strings.Fields(strings.ReplaceAll(text, " K", " "+key)) }
				fillStream(c, key, 2500)
				servertest.Plainly(c, line("XGROUP CREATE K g 1400"), line("XGROUP CREATE K h 1300"), line("XCLAIM K g c 0 1100 1200 FORCE"))
				var lines [][]string
				for _, step := range steps {
					lines = append(lines, line(step.line))
				}
				for j, got := range run(c, lines...) {
					if servertest.Show(got) != steps[j].want {
						t.Errorf("%d nodes, way %d: %s: %s, want %s", nodes, i, steps[j].line, servertest.Show(got), steps[j].want)
					}
				}
			}
		}
	})
}

// fillStream adds the entries 1-0 to n-0.
func fillStream(c *servertest.Client, key string, n int) {
	c.T.Helper()
	const source = `for i = ARGV[1] + 1, ARGV[2] + 0 do redis.call('XADD', KEYS[1], i, 'f', 'v') end return 'done'`
	for from := 0; from < n; from += 500 {
		c.Want(`"done"`, "EVAL", source, "1", key, strconv.Itoa(from), strconv.Itoa(min(from+500, n)))
	}
}

// A large trim shows at once, wherever it runs, and its rows are purged without a further command.
func TestLargeTrims(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 2600
		for _, nodes := range []int{1, testseed.Size(3, 2)} {
			w := servertest.NewCluster(t, nodes, nodes)
			c := w.Servers[0].DialForward()
			fillStream(c, "{c}all", n)
			for i, x := range []struct {
				run   servertest.Runner
				trim  string
				reply string
				first int // the first id that is left
			}{
				{servertest.Plainly, "XTRIM K MAXLEN 100", ":2500", 2501},
				{servertest.InMulti, "XTRIM K MINID 2501", ":2500", 2501},
				{inScript, "XTRIM K MAXLEN ~ 0 LIMIT 2400", ":2400", 2401},
			} {
				key := fmt.Sprint("{c}", i)
				line := func(text string) []string { return strings.Fields(strings.ReplaceAll(text, " K", " "+key)) }
				c.Want(":1", "COPY", "{c}all", key)
				full := c.Do("MEMORY", "USAGE", key).Int
				got := x.run(c, line(x.trim), line("XLEN K"), line("XRANGE K - + COUNT 1"), line("XDEL K 7"), line("XTRIM K MINID 50"),
					line("XADD K MAXLEN 90 9000 f v"), line("XLEN K"), line("XREAD COUNT 1 STREAMS K 0"), line("XREVRANGE K 2511 -"))
				want := fmt.Sprintf(`[%s :%d [["%d-0" ["f" "v"]]] :0 :0 "9000-0" :90 [%s] []]`, x.reply, n+1-x.first, x.first, oneEntry(key, "2512-0"))
				if shown := servertest.Show(resp.Array(got...)); shown != want {
					t.Errorf("%d nodes, %s:\n got %s\nwant %s", nodes, x.trim, shown, want)
				}
				servertest.Eventually(t, x.trim+" is purged", func() bool { return c.Do("MEMORY", "USAGE", key).Int < full/20 })
				c.Want(":90", "XLEN", key)
			}
			// Trimmed rows do not return when XSETID lowers the last id under them.
			got := servertest.InMulti(c, strings.Fields("XTRIM {c}all MAXLEN 0"), strings.Fields("XSETID {c}all 2000"), strings.Fields("XADD {c}all 2001 g v"),
				strings.Fields("XRANGE {c}all - +"), strings.Fields("XLEN {c}all"))
			if shown, want := servertest.Show(resp.Array(got...)), `[:2600 OK "2001-0" [["2001-0" ["g" "v"]]] :1]`; shown != want {
				t.Errorf("%d nodes: %s, want %s", nodes, shown, want)
			}
		}
	})
}

// The events and their order are those of redis-server 7.0.15. A stream without entries is not deleted.
func TestEventsOfEntries(t *testing.T) {
	r := servertest.NewServer(t, func(o *server.Options) { o.Settings.KeyEvents = "Ktg" })
	c, s := r.DialForward(), r.DialForward()
	s.Do("PSUBSCRIBE", "__key*")
	for _, step := range []struct{ line, events string }{
		{"XADD s NOMKSTREAM 1 f v", ""}, {"XADD s 1 f v", "xadd"}, {"XADD s MAXLEN 2 2 f v", "xadd"}, {"XADD s MAXLEN 2 3 f v", "xadd xtrim"},
		{"XTRIM s MINID 2", ""}, {"XTRIM s MINID 3", "xtrim"}, {"XDEL s 2", ""}, {"XDEL s 3", "xdel"}, {"XSETID s 9", "xsetid"},
		{"XADD s ACKED MAXLEN 1 10 f v", "xadd"}, {"XADD s DELREF MAXLEN 1 11 f v", "xadd xtrim"}, {"XTRIM s ACKED MAXLEN 0", "xtrim"}, {"DEL s", "del"},
	} {
		c.Do(strings.Fields(step.line)...)
		for _, name := range strings.Fields(step.events) {
			s.NextEvents("__keyspace@0__:s " + name)
		}
	}
}
