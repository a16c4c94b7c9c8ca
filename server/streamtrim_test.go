package server

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/engine/testseed"
	"github.com/rondokv/rondo/resp"
)

// fillStream adds the entries 1-0 to n-0.
func fillStream(c *client, key string, n int) {
	c.t.Helper()
	const source = `for i = ARGV[1] + 1, ARGV[2] + 0 do redis.call('XADD', KEYS[1], i, 'f', 'v') end return 'done'`
	for from := 0; from < n; from += 500 {
		c.want(`"done"`, "EVAL", source, "1", key, strconv.Itoa(from), strconv.Itoa(min(from+500, n)))
	}
}

// A large trim shows at once, wherever it runs, and its rows are purged without a further command.
func TestLargeTrims(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 2600
		for _, nodes := range []int{1, testseed.Size(3, 2)} {
			w := newTown(t, nodes, nodes)
			c := w.servers[0].dialForward()
			fillStream(c, "{c}all", n)
			for i, x := range []struct {
				run   way
				trim  string
				reply string
				first int // the first id that is left
			}{
				{plainly, "XTRIM K MAXLEN 100", ":2500", 2501},
				{inMulti, "XTRIM K MINID 2501", ":2500", 2501},
				{inScript, "XTRIM K MAXLEN ~ 0 LIMIT 2400", ":2400", 2401},
			} {
				key := fmt.Sprint("{c}", i)
				line := func(text string) []string { return strings.Fields(strings.ReplaceAll(text, " K", " "+key)) }
				c.want(":1", "COPY", "{c}all", key)
				full := c.do("MEMORY", "USAGE", key).Int
				got := x.run(c, line(x.trim), line("XLEN K"), line("XRANGE K - + COUNT 1"), line("XDEL K 7"), line("XTRIM K MINID 50"),
					line("XADD K MAXLEN 90 9000 f v"), line("XLEN K"), line("XREAD COUNT 1 STREAMS K 0"), line("XREVRANGE K 2511 -"))
				want := fmt.Sprintf(`[%s :%d [["%d-0" ["f" "v"]]] :0 :0 "9000-0" :90 [%s] []]`, x.reply, n+1-x.first, x.first, oneEntry(key, "2512-0"))
				if shown := show(resp.Array(got...)); shown != want {
					t.Errorf("%d nodes, %s:\n got %s\nwant %s", nodes, x.trim, shown, want)
				}
				eventually(t, x.trim+" is purged", func() bool { return c.do("MEMORY", "USAGE", key).Int < full/20 })
				c.want(":90", "XLEN", key)
			}
			// Trimmed rows do not return when XSETID lowers the last id under them.
			got := inMulti(c, strings.Fields("XTRIM {c}all MAXLEN 0"), strings.Fields("XSETID {c}all 2000"), strings.Fields("XADD {c}all 2001 g v"),
				strings.Fields("XRANGE {c}all - +"), strings.Fields("XLEN {c}all"))
			if shown, want := show(resp.Array(got...)), `[:2600 OK "2001-0" [["2001-0" ["g" "v"]]] :1]`; shown != want {
				t.Errorf("%d nodes: %s, want %s", nodes, shown, want)
			}
		}
	})
}

// The events and their order are those of redis-server 7.0.15. A stream without entries is not deleted.
func TestEventsOfEntries(t *testing.T) {
	r := newRig(t, func(o *Options) { o.Settings.KeyEvents = "Ktg" })
	c, s := r.dialForward(), r.dialForward()
	s.do("PSUBSCRIBE", "__key*")
	for _, step := range []struct{ line, events string }{
		{"XADD s NOMKSTREAM 1 f v", ""}, {"XADD s 1 f v", "xadd"}, {"XADD s MAXLEN 2 2 f v", "xadd"}, {"XADD s MAXLEN 2 3 f v", "xadd xtrim"},
		{"XTRIM s MINID 2", ""}, {"XTRIM s MINID 3", "xtrim"}, {"XDEL s 2", ""}, {"XDEL s 3", "xdel"}, {"XSETID s 9", "xsetid"},
		{"XADD s ACKED MAXLEN 1 10 f v", "xadd"}, {"XADD s DELREF MAXLEN 1 11 f v", "xadd xtrim"}, {"XTRIM s ACKED MAXLEN 0", "xtrim"}, {"DEL s", "del"},
	} {
		c.do(strings.Fields(step.line)...)
		for _, name := range strings.Fields(step.events) {
			s.nextEvents("__keyspace@0__:s " + name)
		}
	}
}
