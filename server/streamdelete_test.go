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
			c := newTown(t, nodes, nodes).servers[0].dialForward()
			for i, run := range []way{plainly, inMulti, inScript} {
				key := fmt.Sprint("{c}", i)
				line := func(text string) []string { return strings.Fields(strings.ReplaceAll(text, " K", " "+key)) }
				fillStream(c, key, n+1)
				// The group h does not need the first third of the entries. The second third is pending in it, and the last third is unread.
				plainly(c, line("XGROUP CREATE K g 0"), line("XGROUP CREATE K h 100"),
					line("XREADGROUP GROUP g c STREAMS K >"), line("XREADGROUP GROUP h c COUNT 100 STREAMS K >"))
				got := run(c, append(line("XACKDEL K g ACKED"), ids...), line("XLEN K"),
					append(line("XDELEX K DELREF"), ids...), line("XLEN K"), line("XPENDING K h - + 1"))
				want := fmt.Sprintf("[%s :201 %s :1 []]", thirds(":1", ":2", ":2"), thirds(":-1", ":1", ":1"))
				if shown := show(resp.Array(got...)); shown != want {
					t.Errorf("%d nodes, way %d: %s, want %s", nodes, i, shown, want)
				}
				if info := show(c.do("XINFO", "STREAM", key)); !strings.Contains(info, `"max-deleted-entry-id" "300-0"`) {
					t.Errorf("%d nodes, way %d: %s", nodes, i, info)
				}
			}
		}
	})
}

func TestEventsOfDeletionsByPolicy(t *testing.T) {
	r := newRig(t, func(o *Options) { o.Settings.KeyEvents = "Ktg" })
	c, s := r.dialForward(), r.dialForward()
	fillStream(c, "s", 2)
	c.do("XGROUP", "CREATE", "s", "g", "0")
	c.do("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">")
	s.do("PSUBSCRIBE", "__key*")
	c.want("[:2]", "XDELEX", "s", "ACKED", "IDS", "1", "1")
	c.want("[:1]", "XDELEX", "s", "IDS", "1", "1")
	c.want("[:1]", "XACKDEL", "s", "g", "IDS", "1", "1") // only acknowledges
	c.want("[:1]", "XACKDEL", "s", "g", "IDS", "1", "2")
	c.want(":1", "DEL", "s")
	for _, name := range []string{"xdel", "xdel", "del"} {
		s.nextEvents("__keyspace@0__:s " + name)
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
			c := newTown(t, nodes, nodes).servers[0].dialForward()
			for i, run := range []way{plainly, inMulti, inScript} {
				key := fmt.Sprint("{c}", i)
				line := func(text string) []string { return strings.Fields(strings.ReplaceAll(text, " K", " "+key)) }
				fillStream(c, key, 2500)
				plainly(c, line("XGROUP CREATE K g 1400"), line("XGROUP CREATE K h 1300"), line("XCLAIM K g c 0 1100 1200 FORCE"))
				var lines [][]string
				for _, step := range steps {
					lines = append(lines, line(step.line))
				}
				for j, got := range run(c, lines...) {
					if show(got) != steps[j].want {
						t.Errorf("%d nodes, way %d: %s: %s, want %s", nodes, i, steps[j].line, show(got), steps[j].want)
					}
				}
			}
		}
	})
}
