package server

import (
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/resp"
)

// withItems returns the words of a line, and n items behind them.
func withItems(line, prefix string, n int) []string {
	args := strings.Fields(line)
	for i := range n {
		args = append(args, prefix+strconv.Itoa(i))
	}
	return args
}

// wantOnes fails unless a reply is an array with n ones.
func wantOnes(t *testing.T, n int, v resp.Value) {
	t.Helper()
	if got := strings.Count(show(v), ":1"); got != n || v.IsError() {
		t.Errorf("%d ones, want %d: %.100s", got, n, show(v))
	}
}

func TestFiltersInEveryWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n, create = 600, "BF.INSERT {c}f ERROR 1e-9 CAPACITY 20 ITEMS"
		line := strings.Fields
		for _, nodes := range []int{1, 3} {
			c := newTown(t, nodes, nodes).servers[0].dialForward()
			for _, run := range []way{plainly, inMulti, inScript} {
				wantOnes(t, n, run(c, withItems(create, "a", n))[0])
				got := run(c, withItems("BF.MADD {c}f", "a", 2*n), line("RENAME {c}f {c}g"), withItems("BF.MEXISTS {c}g", "a", 3*n),
					withItems(create, "b", n), withItems("BF.MEXISTS {c}f", "a", n),
					line("BF.ADD {c}g new"), line("BF.EXISTS {c}f new"), line("BF.CARD {c}g"), line("BF.INFO {c}g FILTERS"))
				for i, ones := range []int{n, 0, 2 * n, n, 0} {
					wantOnes(t, ones, got[i])
				}
				if shown := show(resp.Array(got[5:]...)); shown != "[:1 :0 :1201 [:6]]" {
					t.Errorf("%d nodes: %s", nodes, shown)
				}
				c.want("OK", "FLUSHDB")
			}
			c.do("HELLO", "3")
			if added, info := c.do("BF.ADD", "f", "a"), c.do("BF.INFO", "f", "ITEMS"); added.Kind != resp.KindBool || info.Kind != resp.KindMap {
				t.Errorf("RESP3: %s and %s", show(added), show(info))
			}
		}
	})
}

// The source grows during the scan, and its second layer takes more than one chunk.
func TestFilterChunks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 1500
		for _, nodes := range []int{1, 3} {
			c := newTown(t, nodes, nodes).servers[0].dialForward()
			wantOnes(t, 50, c.do(withItems("BF.INSERT from CAPACITY 50 EXPANSION 30000 ITEMS", "a", 50)...))
			c.want(":1", "BF.ADD", "to", "old")
			c.want(":1", "EXPIREAT", "to", "9000000000")
			chunks := 0
			for v := c.do("BF.SCANDUMP", "from", "0"); v.Elems[0].Int != 0; chunks++ {
				next := strconv.FormatInt(v.Elems[0].Int, 10)
				c.want("OK", "BF.LOADCHUNK", "to", next, v.Elems[1].Str)
				if chunks == 0 {
					wantOnes(t, n-50, c.do(withItems("BF.MADD from", "a", n)...))
				} else {
					c.wantPrefix("-ERR not found", "BF.LOADCHUNK", "none", next, v.Elems[1].Str)
				}
				v = c.do("BF.SCANDUMP", "from", next)
			}
			if chunks != 4 {
				t.Errorf("%d chunks", chunks)
			}
			wantOnes(t, n, c.do(withItems("BF.MEXISTS to", "a", n)...))
			c.want(":0", "BF.EXISTS", "to", "old")
			c.want(":9000000000", "EXPIRETIME", "to")
			c.want(show(c.do("BF.DEBUG", "from")), "BF.DEBUG", "to")
		}
	})
}

// Of the clients that add the same item, exactly one learns that it was new.
func TestAFilterGrowsUnderManyClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 60
		w := newBusyTown(t, 3, 3)
		var added atomic.Int64
		w.crowd(func(i int, c *client) {
			for j := range n {
				v := c.do("BF.INSERT", "f", "CAPACITY", "2", "ITEMS", fmt.Sprint(i%4, ":", j))
				if len(v.Elems) != 1 {
					t.Error(show(v))
					return
				}
				added.Add(v.Elems[0].Int)
			}
		})
		if card := w.servers[0].dialForward().do("BF.CARD", "f").Int; added.Load() != 4*n || card != 4*n {
			t.Errorf("%d items were new, and the filter counts %d", added.Load(), card)
		}
	})
}

func TestFiltersAfterSplit(t *testing.T) {
	const reserve = "BF.RESERVE f 0.01 2"
	for name, story := range map[string]struct {
		before string
		sides  [2][]string
		want   string
	}{
		"one block":     {reserve, [2][]string{{"BF.MADD f a b"}, {"BF.MADD f c d"}}, "[:1 :1 :1 :1 :0 :0] :4"},
		"both grow":     {reserve, [2][]string{{"BF.MADD f a b c"}, {"BF.MADD f d e f"}}, "[:1 :1 :1 :1 :1 :1] :6"},
		"both create":   {"DEL f", [2][]string{{"BF.ADD f a"}, {"BF.INSERT f CAPACITY 99999 ERROR 0.0001 ITEMS b"}}, "[:1 :1 :0 :0 :0 :0] :2"},
		"DEL, then add": {reserve, [2][]string{{"BF.ADD f a", "DEL f"}, {"BF.ADD f b"}}, "[:0 :1 :0 :0 :0 :0] :1"},
		"add, then DEL": {reserve, [2][]string{{"BF.ADD f a"}, {"DEL f", "BF.ADD f b"}}, "[:0 :1 :0 :0 :0 :0] :1"},
	} {
		runVirtual(t, name, func(t *testing.T) {
			w := newTown(t, 2, 2)
			c := w.servers[0].dialForward()
			atAll(c, story.before)
			w.splitAndHeal(2, story.sides)
			if got := show(atAll(c, "BF.MEXISTS f a b c d e f")) + " " + show(atAll(c, "BF.CARD f")); got != story.want {
				t.Errorf("got %s, want %s", got, story.want)
			}
			atAll(c, "COPY f {f}copy")
			atAll(c, "BF.ADD f later")
			c.want(show(atAll(c, "BF.MEXISTS f a b c d e f")), strings.Fields("BF.MEXISTS {f}copy a b c d e f")...)
		})
	}
}
