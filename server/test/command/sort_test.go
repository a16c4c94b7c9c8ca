package command_test

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/keyspace/evict"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
)

// wantEveryWay sends a command alone, in a transaction and from a script.
func wantEveryWay(c *servertest.Client, reply, line string) {
	c.T.Helper()
	args := strings.Fields(line)
	c.Want(reply, args...)
	c.Want("OK", "MULTI")
	c.Want("QUEUED", args...)
	c.Want("["+reply+"]", "EXEC")
	c.Want(reply, append([]string{"EVAL", "return redis.pcall(unpack(ARGV))", "0"}, args...)...)
}

func fillForSort(c *servertest.Client, tag string) {
	c.Do("RPUSH", tag+"l", "a", "b", "c")
	c.Do("MSET", tag+"w:a", "3", tag+"w:b", "1", tag+"w:c", "2")
	c.Do("HSET", tag+"h:a", "f", "A")
	c.Do("HSET", tag+"h:c", "f", "C")
}

func TestSortPatternsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t)
		c := r.DialCluster()
		fillForSort(c, "")
		wantEveryWay(c, `[nil "C" "A"]`, "SORT_RO l BY w:* GET h:*->f")
		wantEveryWay(c, ":2", "SORT l BY w:* DESC LIMIT 0 2 GET w:* STORE to")
		c.Want(`["3" "2"]`, "LRANGE", "to", "0", "-1")

		many := []string{"SORT", "l"}
		for range 35_000 {
			many = append(many, "GET", "w:*")
		}
		c.Want("-ERR SORT would look up more than 100000 values for BY and GET", append(many, "ALPHA")...)

		r.SetMaxMemory(evict.Limit{Bytes: 1})
		servertest.Eventually(t, "the node is full", r.Node.Evictor().Full)
		c.Want("-"+string(resp.ErrOOM), "SORT", "l", "BY", "w:*", "STORE", "to")
		c.Want("-"+string(resp.ErrOOM), "EVAL", "return redis.pcall('sort', 'l', 'by', 'w:*', 'store', 'to')", "0")
	})
}

func TestSortPatternsOverNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewClusterWithLayout(t, server.LayoutOf([]uint8{1}), 4, 3)
		for i, s := range w.Servers {
			c, tag := s.DialForward(), "{t}"+strconv.Itoa(i)
			fillForSort(c, tag)
			wantEveryWay(c, `[nil "C" "A"]`, strings.ReplaceAll("SORT_RO @l BY @w:* GET @h:*->f", "@", tag))
			wantEveryWay(c, ":3", strings.ReplaceAll("SORT @l BY @w:* STORE @to", "@", tag))
			c.Want(`["b" "c" "a"]`, "LRANGE", tag+"to", "0", "-1")

			tag = "untagged" + strconv.Itoa(i)
			fillForSort(c, tag)
			wantEveryWay(c, `[nil "C" "A"]`, strings.ReplaceAll("SORT_RO @l BY @w:* GET @h:*->f", "@", tag))
			wantEveryWay(c, ":3", strings.ReplaceAll("SORT @l BY @w:* STORE @to", "@", tag))
			c.Want(`["b" "c" "a"]`, "LRANGE", tag+"to", "0", "-1")

			c.Want("OK", "SELECT", "1")
			tag = strconv.Itoa(i)
			fillForSort(c, tag)
			wantEveryWay(c, `["b" "c" "a"]`, "SORT "+tag+"l BY "+tag+"w:*")
			if got := servertest.Show(c.Do("SWAPDB", "0", "1")); !strings.HasPrefix(got, "-ERR SWAPDB is not supported by Rondo: ") {
				t.Errorf("SWAPDB: %s", got)
			}
		}
	})
}

func TestSwapDB(t *testing.T) {
	r := servertest.NewServer(t)
	a, b := r.DialCluster(), r.DialForward()
	a.Want("OK", "SWAPDB", "0", "1")
	b.Want("OK", "SELECT", "1")
	a.Want("OK", "SET", "both", "text", "PXAT", "99999999999999")
	b.Want(":2", "HSET", "both", "f", "1", "g", "2")
	a.Want(":2", "SADD", "set", "x", "y")
	b.Want(":2", "SADD", "set", "y", "z")
	a.Want(":2", "RPUSH", "list", "x", "y")
	b.Want(":1", "ZADD", "zset", "1", "m")
	b.Want("OK", "WATCH", "list")
	a.Want("OK", "SWAPDB", "0", "1")
	b.Want("OK", "MULTI")
	b.Want("QUEUED", "PING")
	if !b.Do("EXEC").IsNil() {
		t.Error("WATCH has not noticed SWAPDB")
	}
	swapped := func() {
		t.Helper()
		a.Want(`["1" "2"]`, "HVALS", "both")
		a.Want(":-1", "TTL", "both")
		a.Want(`["y" "z"]`, "SMEMBERS", "set")
		a.Want(`["m"]`, "ZRANGE", "zset", "0", "-1")
		a.Want(":3", "DBSIZE")
		b.Want(`"text"`, "GET", "both")
		b.Want(":99999999999999", "PEXPIRETIME", "both")
		b.Want(`["x" "y"]`, "SMEMBERS", "set")
		b.Want(`["x" "y"]`, "LRANGE", "list", "0", "-1")
		b.Want(":3", "DBSIZE")
	}
	swapped()
	wantEveryWay(a, "OK", "SWAPDB 1 0")
	a.Want("OK", "SWAPDB", "0", "1")
	swapped()
	a.Want(`"new"`, "EVAL", "redis.call('set', 'k', 'new') redis.call('swapdb', 0, 2) redis.call('select', 2) return redis.call('get', 'k')", "0")
	a.Want("OK", "SWAPDB", "1", "1")
	a.Want("-ERR invalid first DB index", "SWAPDB", "x", "y")
	a.Want("-ERR invalid second DB index", "SWAPDB", "99", "y")
	a.Want("-ERR DB index is out of range", "SWAPDB", "0", "16")
}
