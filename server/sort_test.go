package server

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/evict"
	"github.com/rondokv/rondo/resp"
)

// wantEveryWay sends a command alone, in a transaction and from a script.
func wantEveryWay(c *client, reply, line string) {
	c.t.Helper()
	args := strings.Fields(line)
	c.want(reply, args...)
	c.want("OK", "MULTI")
	c.want("QUEUED", args...)
	c.want("["+reply+"]", "EXEC")
	c.want(reply, append([]string{"EVAL", "return redis.pcall(unpack(ARGV))", "0"}, args...)...)
}

func fillForSort(c *client, tag string) {
	c.do("RPUSH", tag+"l", "a", "b", "c")
	c.do("MSET", tag+"w:a", "3", tag+"w:b", "1", tag+"w:c", "2")
	c.do("HSET", tag+"h:a", "f", "A")
	c.do("HSET", tag+"h:c", "f", "C")
}

func TestSortPatternsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		c := r.dialCluster()
		fillForSort(c, "")
		wantEveryWay(c, `[nil "C" "A"]`, "SORT_RO l BY w:* GET h:*->f")
		wantEveryWay(c, ":2", "SORT l BY w:* DESC LIMIT 0 2 GET w:* STORE to")
		c.want(`["3" "2"]`, "LRANGE", "to", "0", "-1")

		many := []string{"SORT", "l"}
		for range 35_000 {
			many = append(many, "GET", "w:*")
		}
		c.want("-ERR SORT would look up more than 100000 values for BY and GET", append(many, "ALPHA")...)

		r.bind(evict.Limit{Bytes: 1})
		eventually(t, "the node is full", r.node.Evictor().Full)
		c.want("-"+string(resp.ErrOOM), "SORT", "l", "BY", "w:*", "STORE", "to")
		c.want("-"+string(resp.ErrOOM), "EVAL", "return redis.pcall('sort', 'l', 'by', 'w:*', 'store', 'to')", "0")
	})
}

func TestSortPatternsOverNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTownBy(t, LayoutOf([]uint8{1}), 4, 3)
		for i, s := range w.servers {
			c, tag := s.dialForward(), "{t}"+strconv.Itoa(i)
			fillForSort(c, tag)
			wantEveryWay(c, `[nil "C" "A"]`, strings.ReplaceAll("SORT_RO @l BY @w:* GET @h:*->f", "@", tag))
			wantEveryWay(c, ":3", strings.ReplaceAll("SORT @l BY @w:* STORE @to", "@", tag))
			c.want(`["b" "c" "a"]`, "LRANGE", tag+"to", "0", "-1")

			tag = "untagged" + strconv.Itoa(i)
			fillForSort(c, tag)
			wantEveryWay(c, `[nil "C" "A"]`, strings.ReplaceAll("SORT_RO @l BY @w:* GET @h:*->f", "@", tag))
			wantEveryWay(c, ":3", strings.ReplaceAll("SORT @l BY @w:* STORE @to", "@", tag))
			c.want(`["b" "c" "a"]`, "LRANGE", tag+"to", "0", "-1")

			c.want("OK", "SELECT", "1")
			tag = strconv.Itoa(i)
			fillForSort(c, tag)
			wantEveryWay(c, `["b" "c" "a"]`, "SORT "+tag+"l BY "+tag+"w:*")
			if got := show(c.do("SWAPDB", "0", "1")); !strings.HasPrefix(got, "-ERR SWAPDB is not supported by Rondo: ") {
				t.Errorf("SWAPDB: %s", got)
			}
		}
	})
}

func TestSwapDB(t *testing.T) {
	r := newRig(t)
	a, b := r.dialCluster(), r.dialForward()
	a.want("OK", "SWAPDB", "0", "1")
	b.want("OK", "SELECT", "1")
	a.want("OK", "SET", "both", "text", "PXAT", "99999999999999")
	b.want(":2", "HSET", "both", "f", "1", "g", "2")
	a.want(":2", "SADD", "set", "x", "y")
	b.want(":2", "SADD", "set", "y", "z")
	a.want(":2", "RPUSH", "list", "x", "y")
	b.want(":1", "ZADD", "zset", "1", "m")
	b.want("OK", "WATCH", "list")
	a.want("OK", "SWAPDB", "0", "1")
	b.want("OK", "MULTI")
	b.want("QUEUED", "PING")
	if !b.do("EXEC").IsNil() {
		t.Error("WATCH has not noticed SWAPDB")
	}
	swapped := func() {
		t.Helper()
		a.want(`["1" "2"]`, "HVALS", "both")
		a.want(":-1", "TTL", "both")
		a.want(`["y" "z"]`, "SMEMBERS", "set")
		a.want(`["m"]`, "ZRANGE", "zset", "0", "-1")
		a.want(":3", "DBSIZE")
		b.want(`"text"`, "GET", "both")
		b.want(":99999999999999", "PEXPIRETIME", "both")
		b.want(`["x" "y"]`, "SMEMBERS", "set")
		b.want(`["x" "y"]`, "LRANGE", "list", "0", "-1")
		b.want(":3", "DBSIZE")
	}
	swapped()
	wantEveryWay(a, "OK", "SWAPDB 1 0")
	a.want("OK", "SWAPDB", "0", "1")
	swapped()
	a.want(`"new"`, "EVAL", "redis.call('set', 'k', 'new') redis.call('swapdb', 0, 2) redis.call('select', 2) return redis.call('get', 'k')", "0")
	a.want("OK", "SWAPDB", "1", "1")
	a.want("-ERR invalid first DB index", "SWAPDB", "x", "y")
	a.want("-ERR invalid second DB index", "SWAPDB", "99", "y")
	a.want("-ERR DB index is out of range", "SWAPDB", "0", "16")
}
