package command_test

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/test/servertest"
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
	if got := strings.Count(servertest.Show(v), ":1"); got != n || v.IsError() {
		t.Errorf("%d ones, want %d: %.100s", got, n, servertest.Show(v))
	}
}

func TestFiltersInEveryWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n, create = 600, "BF.INSERT {c}f ERROR 1e-9 CAPACITY 20 ITEMS"
		line := strings.Fields
		for _, nodes := range []int{1, 3} {
			c := servertest.NewCluster(t, nodes, nodes).Servers[0].DialForward()
			for _, run := range []servertest.Runner{servertest.Plainly, servertest.InMulti, inScript} {
				wantOnes(t, n, run(c, withItems(create, "a", n))[0])
				got := run(c, withItems("BF.MADD {c}f", "a", 2*n), line("RENAME {c}f {c}g"), withItems("BF.MEXISTS {c}g", "a", 3*n),
					withItems(create, "b", n), withItems("BF.MEXISTS {c}f", "a", n),
					line("BF.ADD {c}g new"), line("BF.EXISTS {c}f new"), line("BF.CARD {c}g"), line("BF.INFO {c}g FILTERS"))
				for i, ones := range []int{n, 0, 2 * n, n, 0} {
					wantOnes(t, ones, got[i])
				}
				if shown := servertest.Show(resp.Array(got[5:]...)); shown != "[:1 :0 :1201 [:6]]" {
					t.Errorf("%d nodes: %s", nodes, shown)
				}
				c.Want("OK", "FLUSHDB")
			}
			c.Do("HELLO", "3")
			if added, info := c.Do("BF.ADD", "f", "a"), c.Do("BF.INFO", "f", "ITEMS"); added.Kind != resp.KindBool || info.Kind != resp.KindMap {
				t.Errorf("RESP3: %s and %s", servertest.Show(added), servertest.Show(info))
			}
		}
	})
}

// The source grows during the scan, and its second layer takes more than one chunk.
func TestFilterChunks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 1500
		for _, nodes := range []int{1, 3} {
			c := servertest.NewCluster(t, nodes, nodes).Servers[0].DialForward()
			wantOnes(t, 50, c.Do(withItems("BF.INSERT from CAPACITY 50 EXPANSION 30000 ITEMS", "a", 50)...))
			c.Want(":1", "BF.ADD", "to", "old")
			c.Want(":1", "EXPIREAT", "to", "9000000000")
			chunks := 0
			for v := c.Do("BF.SCANDUMP", "from", "0"); v.Elems[0].Int != 0; chunks++ {
				next := strconv.FormatInt(v.Elems[0].Int, 10)
				c.Want("OK", "BF.LOADCHUNK", "to", next, v.Elems[1].Str)
				if chunks == 0 {
					wantOnes(t, n-50, c.Do(withItems("BF.MADD from", "a", n)...))
				} else {
					c.WantPrefix("-ERR not found", "BF.LOADCHUNK", "none", next, v.Elems[1].Str)
				}
				v = c.Do("BF.SCANDUMP", "from", next)
			}
			if chunks != 4 {
				t.Errorf("%d chunks", chunks)
			}
			wantOnes(t, n, c.Do(withItems("BF.MEXISTS to", "a", n)...))
			c.Want(":0", "BF.EXISTS", "to", "old")
			c.Want(":9000000000", "EXPIRETIME", "to")
			c.Want(servertest.Show(c.Do("BF.DEBUG", "from")), "BF.DEBUG", "to")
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
		servertest.RunVirtual(t, name, func(t *testing.T) {
			w := servertest.NewCluster(t, 2, 2)
			c := w.Servers[0].DialForward()
			atAll(c, story.before)
			splitAndHeal(w, 2, story.sides)
			if got := servertest.Show(atAll(c, "BF.MEXISTS f a b c d e f")) + " " + servertest.Show(atAll(c, "BF.CARD f")); got != story.want {
				t.Errorf("got %s, want %s", got, story.want)
			}
			atAll(c, "COPY f {f}copy")
			atAll(c, "BF.ADD f later")
			c.Want(servertest.Show(atAll(c, "BF.MEXISTS f a b c d e f")), strings.Fields("BF.MEXISTS {f}copy a b c d e f")...)
		})
	}
}
