package command_test

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/keyspace/evict"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/test/servertest"
)

func TestEncodingLimits(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	limit := func(entries int, bytes int64) {
		p := command.PackLimit{Entries: entries, Bytes: bytes}
		r.Configure(func(s *server.Settings) {
			s.Encodings = command.Encodings{Hash: p, SortedSet: p, IntSetEntries: entries}
		})
	}
	check := func(n int, packed bool, encodings ...string) {
		t.Helper()
		for i, kind := range []string{"H", "Z", "S"} {
			key := kind + strconv.Itoa(n)
			wantEveryWay(c, `"`+encodings[i]+`"`, "OBJECT ENCODING "+key)
			scan := []string{kind + "SCAN", key, "0", "COUNT", "1"}
			for _, way := range []servertest.Runner{servertest.Plainly, servertest.InMulti} {
				if page := way(c, scan)[0]; (page.Elems[0].Str == "0") != packed {
					t.Errorf("%v returns the cursor %s", scan, page.Elems[0].Str)
				}
			}
		}
	}
	for _, n := range []int{20, 600} {
		name := strconv.Itoa(n)
		h, z, s := []string{"HSET", "H" + name}, []string{"ZADD", "Z" + name}, []string{"SADD", "S" + name}
		for i := range n {
			e := strconv.Itoa(i)
			h, z, s = append(h, e, e), append(z, e, e), append(s, e)
		}
		servertest.Plainly(c, h, z, s)
		limit(n, 64)
		check(n, true, "listpack", "listpack", "intset")
		limit(n-1, 64)
		check(n, false, "hashtable", "skiplist", "hashtable")
	}
	limit(100, 1)
	c.Want(`"hashtable"`, "OBJECT", "ENCODING", "H20")
	c.Want(`"skiplist"`, "OBJECT", "ENCODING", "Z20")
}

func TestObjectIdleTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, nodes := range []int{1, 4} {
			w := servertest.NewCluster(t, nodes, min(nodes, 3))
			c := w.Servers[0].DialForward()
			refused := func(why string, args ...string) {
				t.Helper()
				if got := servertest.Show(c.Do(args...)); !strings.Contains(got, why) {
					t.Errorf("%v: %s", args, got)
				}
			}
			c.Want("OK", "AT", "ALL", "SET", "before", "v")
			refused("not tracked", "OBJECT", "IDLETIME", "before")
			for _, s := range w.Servers {
				s.SetMaxMemory(evict.Limit{Policy: "allkeys-lru", Bytes: 1 << 30})
			}
			c.Want("OK", "SET", "k", "v")
			for _, s := range w.Servers {
				c = s.DialForward()
				c.Want("nil", "OBJECT", "IDLETIME", "none")
				refused("not tracked", "OBJECT", "IDLETIME", "before") // asking is no use
				if got := c.Do("OBJECT", "IDLETIME", "k"); got.IsError() || got.Int > 3600 {
					t.Errorf("%d nodes: %s", nodes, servertest.Show(got))
				}
			}
			c.Want(":1", "EVAL", "return redis.call('object', 'idletime', KEYS[1]) < 3600", "1", "k")
			refused("not tracked", "EVAL", "return redis.call('object', 'idletime', KEYS[1])", "1", "before")
		}
	})
}
