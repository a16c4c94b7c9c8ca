package command_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
)

// A removal of most elements writes only the elements that stay, and keeps the expiry.
func TestRemovalOfMostElements(t *testing.T) {
	const size = object.BulkElements + 3000
	cases := []struct {
		line, reply string
		// The first head and the last tail elements stay, or those from head up to tail in a list.
		head, tail int
	}{
		{"ZREMRANGEBYSCORE Z -inf 35000", ":35001", 0, size - 35001},
		{"LTRIM L -5 -1", "OK", size - 5, size},
		{"ZREMRANGEBYSCORE Z (4 (35700", ":35695", 5, size - 35700},
		{"ZREMRANGEBYLEX Z [e000002 (e035760", ":35758", 2, size - 35760},
		{"ZREMRANGEBYRANK Z 1200 -3", ":34566", 1200, 2},
		{"ZREMRANGEBYRANK Z 0 35000", ":35001", 0, size - 35001},
		{"ZREMRANGEBYLEX Z - +", fmt.Sprint(":", size), 0, 0},
		{"LTRIM L 2000 2010", "OK", 2000, 2011},
		{"LTRIM L 0 600", "OK", 0, 601},
		{"LTRIM L 5 2", "OK", 0, 0},
	}
	ways := []servertest.Runner{servertest.Plainly, servertest.InMulti, inScript, inOpenScript, inTwoSlots}
	shapes := []int{3, 1}
	if testing.Short() {
		cases, ways, shapes = cases[:2], []servertest.Runner{servertest.Plainly, inOpenScript}, shapes[:1]
	}
	for _, nodes := range shapes {
		servertest.RunVirtual(t, fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			w := servertest.NewCluster(t, nodes, nodes)
			c, _ := dialFor(w, "{c}")
			fillCollections(c, "all", size)
			for _, removal := range cases {
				for way, run := range ways {
					args := keyed(removal.line, "")
					key := args[1]
					c.Want(":1", "COPY", key+"all", key)
					c.Want(":1", "EXPIREAT", key, "9000000000")
					c.Do("AT", "ALL", "PERSIST", "{c}none") // all replicas have stored the copy
					w.Meter.RowsWritten.Store(0)
					w.Meter.RowsRead.Store(0)
					if got := servertest.Show(run(c, args)[0]); got != removal.reply {
						t.Fatalf("%s, way %d: %s", removal.line, way, got)
					}
					if n := w.Meter.RowsWritten.Load(); n > size/2 {
						t.Errorf("%s, way %d: %d rows are written", removal.line, way, n)
					}
					if n := w.Meter.RowsRead.Load(); n > size && args[0] == "LTRIM" && removal.head != 2000 { // ranks need a walk
						t.Errorf("%s, way %d: %d rows are read", removal.line, way, n)
					}
					wantRest(c, args[0], removal.head, removal.tail)
					c.Do("DEL", key)
				}
			}
		})
	}
}

// A pop or LREM of most elements also writes only the elements that stay. It replies as two smaller commands do, which remove each element.
func TestPopOfMostElements(t *testing.T) {
	const size, half = object.BulkElements + 300, object.BulkElements/2 + 100
	cases := []struct{ line, rest string }{ // # is the count
		{"RPOP L #", "LRANGE L 0 -1"},
		{"LREM X -# x", "LRANGE X 0 -1"},
		{"ZMPOP 2 T Z MAX COUNT #", "ZRANGE Z 0 -1 WITHSCORES"},
		{"SPOP S #", "SMEMBERS S"},
		{"LMPOP 2 T L LEFT COUNT #", "LRANGE L 0 -1"},
		{"ZPOPMIN Z #", "ZRANGE Z 0 -1 WITHSCORES"},
		{"LREM X # x", "LRANGE X 0 -1"},
	}
	ways, shapes := []servertest.Runner{servertest.Plainly, servertest.InMulti, inOpenScript, inTwoSlots}, []int{1, 3}
	if testing.Short() {
		cases, ways, shapes = cases[:4], ways[:1], shapes[:1]
	}
	for _, nodes := range shapes {
		servertest.RunVirtual(t, fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			w := servertest.NewCluster(t, nodes, nodes)
			c, _ := dialFor(w, "{c}")
			fillCollections(c, "all", size)
			c.Do(slices.Concat(keyed("RPUSH X first", "all"), slices.Repeat([]string{"x"}, size), []string{"a", "x", "last"})...)
			for _, pop := range cases {
				counted := func(n int) []string { return keyed(strings.Replace(pop.line, "#", fmt.Sprint(n), 1), "") }
				rest := keyed(pop.rest, "")
				key := rest[1]
				c.Want(":1", "COPY", key+"all", key, "REPLACE")
				want := outcomeOf(rest, servertest.Plainly(c, counted(half), counted(half), rest))
				for way, run := range ways {
					c.Want(":1", "COPY", key+"all", key, "REPLACE")
					c.Want(":1", "EXPIREAT", key, "9000000000")
					c.Do("AT", "ALL", "PERSIST", "{c}none") // all replicas have stored the copy
					w.Meter.RowsWritten.Store(0)
					replies := run(c, counted(2*half))
					if n := w.Meter.RowsWritten.Load(); n > size/2 {
						t.Errorf("%s, way %d: %d rows are written", pop.line, way, n)
					}
					if got := outcomeOf(rest, append(replies, c.Do(rest...))); got != want {
						t.Errorf("%s, way %d: %.200s, want %.200s", pop.line, way, got, want)
					}
					c.Want(":9000000000", "EXPIRETIME", key)
				}
			}
		})
	}
}

// A removal reads and writes the cheaper part of a key, which the numbers of elements do not show.
func TestRemovalSparesLongElements(t *testing.T) {
	const short, long = object.BulkElements + 1000, 1000
	type removal struct {
		line  string // the short elements come first
		left  int
		short int  // 0 for the usual number
		plain bool // MULTI and scripts would read ahead into the long elements
	}
	cases := []removal{
		{line: fmt.Sprint("LTRIM L ", short, " -1"), left: long},
		{line: fmt.Sprint("LTRIM L 0 ", short-1), left: short},
		{line: fmt.Sprint("LPOP L ", short), left: long},
		{line: "LREM L 0 x", left: long},
		{line: fmt.Sprint("LTRIM L ", short-300, " -2"), left: long + 299, plain: true},
		{line: fmt.Sprint("LMPOP 1 L LEFT COUNT ", short), left: long},
		{line: "LTRIM L 100001 -1", left: long, short: 100_001},
		{line: "LPOP L 100001", left: long, short: 100_001},
		{line: "LMPOP 1 L LEFT COUNT 100001", left: long, short: 100_001},
		{line: fmt.Sprint("ZREMRANGEBYSCORE Z -inf (", short), left: long},
		{line: "ZREMRANGEBYSCORE Z 9000 +inf", left: 9000, short: 9000},
		{line: fmt.Sprint("ZREMRANGEBYRANK Z 0 ", short-301), left: long + 300, plain: true},
		{line: "ZREMRANGEBYLEX Z - (long", left: long},
		{line: fmt.Sprint("ZPOPMIN Z ", short), left: long},
	}
	ways, shapes := []servertest.Runner{servertest.Plainly, servertest.InMulti, inOpenScript}, []int{1, 3}
	if testing.Short() {
		cases = append(cases[:3], cases[9])
		ways, shapes = ways[:1], shapes[:1]
	}
	for _, nodes := range shapes {
		for i, removal := range cases {
			servertest.RunVirtual(t, fmt.Sprint(nodes, " nodes, ", removal.line), func(t *testing.T) {
				shorts := cmp.Or(removal.short, short)
				longBytes := max(100_000, 8*shorts/5) // the long elements cost more than the removal of the short elements
				w := servertest.StartCluster(t, servertest.ClusterOptions{Nodes: nodes, Replicas: nodes, ChangeNode: func(o *cluster.Options) {
					o.HasRoom = func(bytes int) bool { return bytes < long*longBytes*9/10 }
				}})
				c, _ := dialFor(w, "{c}")
				isList := removal.line[0] == 'L'
				add, count := []string{"ZADD", "{c}Z"}, "ZCARD"
				if isList {
					add, count = []string{"RPUSH", "{c}L"}, "LLEN"
				}
				for n, args := 0, add; n < shorts+long; n++ {
					element := "x"
					if !isList {
						args, element = append(args, fmt.Sprint(n)), fmt.Sprintf("%06d", n)
					}
					if n >= shorts {
						element = fmt.Sprint("long", n, strings.Repeat("v", longBytes))
					}
					args = append(args, element)
					if n%1000 == 0 || n >= shorts {
						c.Do(args...)
						args = add
					}
				}
				c.Do("AT", "ALL", "PERSIST", "{c}none") // all replicas have stored the elements
				w.Meter.BytesWritten.Store(0)
				run := ways[i%len(ways)]
				if removal.plain {
					run = servertest.Plainly
				}
				if reply := run(c, keyed(removal.line, ""))[0]; reply.IsError() {
					t.Fatal(reply.Str)
				}
				if n := w.Meter.BytesWritten.Load() / int64(nodes); n > int64(long*longBytes/2) {
					t.Errorf("%d bytes are written", n)
				}
				c.Want(fmt.Sprint(":", removal.left), "AT", "ALL", count, add[1])
			})
		}
	}
}

// outcomeOf joins the replies of some pops and of a read of the rest. It leaves out the keys, and the order of a set's members.
func outcomeOf(rest []string, replies []resp.Value) string {
	var texts []string
	var add func(v resp.Value)
	sum := int64(0)
	add = func(v resp.Value) {
		sum += v.Int
		if v.Str != "" && v.Str != rest[1] {
			texts = append(texts, v.Str)
		}
		for _, e := range v.Elems {
			add(e)
		}
	}
	add(resp.Array(replies...))
	if rest[0] == "SMEMBERS" {
		slices.Sort(texts)
	}
	return fmt.Sprint(sum, len(replies[len(replies)-1].Elems), texts)
}

// inOpenScript runs a script that a cluster rehearses first, because it could find other keys.
func inOpenScript(c *servertest.Client, commands ...[]string) []resp.Value {
	return inScriptOn(c, nil, commands)
}

// wantRest compares what a removal has left with two ranges of the original key.
func wantRest(c *servertest.Client, command string, head, tail int) {
	c.T.Helper()
	var key string
	var got resp.Value
	var want []resp.Value
	if command == "LTRIM" {
		key, want = "{c}L", c.Do("LRANGE", "{c}Lall", "0", "-1").Elems[head:tail]
		got = c.Do("AT", "ALL", "LRANGE", key, "0", "-1")
	} else {
		all := c.Do("ZRANGE", "{c}Zall", "0", "-1", "WITHSCORES").Elems
		key, want = "{c}Z", append(all[:2*head], all[len(all)-2*tail:]...)
		got = c.Do("AT", "ALL", "ZRANGE", key, "0", "-1", "WITHSCORES")
	}
	if fmt.Sprint(got.Elems) != fmt.Sprint(want) {
		c.T.Errorf("%s leaves %d items, want %d: %.100s", command, len(got.Elems), len(want), servertest.Show(got))
	}
	expiry := ":9000000000"
	if len(want) == 0 {
		expiry = ":-2"
	}
	c.Want(expiry, "EXPIRETIME", key)
}

// Such a removal has the usual events, and frees a full disk.
func TestRemovalOfMostElementsIsARemoval(t *testing.T) {
	servertest.RunVirtual(t, "standalone", func(t *testing.T) {
		w := servertest.NewCluster(t, 1, 1)
		c, listener := w.Dial(0), w.Dial(0)
		fillCollections(c, "", object.BulkElements+10)
		c.Want(":1", "EXPIRE", "{c}Z", "90000")
		c.Want(":1", "EXPIRE", "{c}S", "90000")
		c.Want(":1", "COPY", "{c}L", "{c}X")
		w.Servers[0].Configure(func(s *server.Settings) { s.KeyEvents = "KA" })
		listener.Do("SUBSCRIBE", "__keyspace@0__:{c}Z")
		listener.Do("SUBSCRIBE", "__keyspace@0__:{c}L")
		listener.Do("SUBSCRIBE", "__keyspace@0__:{c}S")
		listener.Do("SUBSCRIBE", "__keyspace@0__:{c}X")
		w.WriteErrors[0].Store(new(servertest.ErrDiskFull))
		c.WantPipelined(fmt.Sprint(":", object.BulkElements, "; OK"), "ZREMRANGEBYSCORE {c}Z 10 +inf; LTRIM {c}L 1 0")
		listener.Next(`["message" "__keyspace@0__:{c}Z" "zremrangebyscore"]`)
		listener.Next(`["message" "__keyspace@0__:{c}L" "ltrim"]`)
		listener.Next(`["message" "__keyspace@0__:{c}L" "del"]`)
		c.Do("SPOP", "{c}S", fmt.Sprint(object.BulkElements))
		c.Do("BLMPOP", "0", "2", "{c}T", "{c}X", "RIGHT", "COUNT", "99999")
		listener.Next(`["message" "__keyspace@0__:{c}S" "spop"]`)
		listener.Next(`["message" "__keyspace@0__:{c}X" "rpop"]`)
		listener.Next(`["message" "__keyspace@0__:{c}X" "del"]`)
	})
}
