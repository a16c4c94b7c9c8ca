package client_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
)

// The names and their order are those of redis-server 7.0.15.
func TestEventsOfKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t, func(o *server.Options) { o.Settings.KeyEvents = "KA" })
		c, s := r.DialCluster(), r.DialCluster()
		s.Do("PSUBSCRIBE", "__key*")
		for _, step := range []struct{ words, events string }{
			{"SET a 1", "a set"}, {"SET a 1 EX 100", "a set, a expire"}, {"SETEX a 100 1", "a set, a expire"}, {"SET a 2 XX KEEPTTL", "a set"},
			{"SET a 1 NX", ""}, {"MSET a 1 b 2", "a set, b set"}, {"MSETNX a 1 c 2", ""},
			{"INCR a", "a incrby"}, {"DECRBY a 2", "a incrby"}, {"INCRBYFLOAT a 1.5", "a incrbyfloat"}, {"APPEND a x", "a append"}, {"SETRANGE a 1 x", "a setrange"},
			{"EXPIRE a 100", "a expire"}, {"PERSIST a", "a persist"}, {"PERSIST a", ""}, {"GETEX a EX 100", "a expire"}, {"GETEX a PERSIST", "a persist"}, {"EXPIRE a -1", "a del"},
			{"RENAME b a", "b rename_from, a rename_to"}, {"COPY a b", "b copy_to"}, {"GETDEL b", "b del"}, {"DEL a b", "a del"},
			{"HSET h f 1 g 2", "h hset"}, {"HINCRBY h f 1", "h hincrby"}, {"HDEL h f", "h hdel"}, {"HDEL h f", ""}, {"HDEL h g", "h hdel, h del"},
			{"SADD s x y", "s sadd"}, {"SADD s x", ""}, {"SMOVE s u x", "s srem, u sadd"}, {"SMOVE s u y", "s srem, s del, u sadd"},
			{"SINTERSTORE d u u", "d sinterstore"}, {"SINTERSTORE d u s", "d del"}, {"SPOP u 9", "u spop, u del"}, {"FLUSHALL", ""},
			{"RPUSH l a b c d e f g h", "l rpush"}, {"LPUSH l x", "l lpush"}, {"LPUSHX l y", "l lpush"}, {"LPOP l", "l lpop"},
			{"RPOP l 2", "l rpop"}, {"LSET l 0 q", "l lset"}, {"LINSERT l BEFORE b z", "l linsert"}, {"LREM l 1 z", "l lrem"},
			{"LTRIM l 0 3", "l ltrim"}, {"LMOVE l m LEFT RIGHT", "m rpush, l lpop"}, {"LMOVE l l LEFT RIGHT", "l rpush, l lpop"},
			{"RPOPLPUSH l m", "m lpush, l rpop"}, {"LMPOP 1 l LEFT", "l lpop"}, {"BLPOP m 1", "m lpop"}, {"BRPOP m 1", "m rpop, m del"},
			{"BLMPOP 1 1 l LEFT COUNT 5", "l lpop, l del"}, {"RPUSH n a", "n rpush"}, {"LMOVE n n LEFT LEFT", "n lpush, n lpop"},
			{"LMOVE n o LEFT LEFT", "o lpush, n lpop, n del"}, {"ZADD z 1 a 2 b 3 c 4 d 5 e 6 f", "z zadd"}, {"ZADD z 1 a", ""},
			{"ZADD z INCR 1 a", "z zincr"}, {"ZINCRBY z 0 a", ""}, {"ZINCRBY z 2 a", "z zincr"}, {"ZREM z a", "z zrem"},
			{"ZPOPMIN z", "z zpopmin"}, {"ZMPOP 1 z MAX", "z zpopmax"}, {"ZREMRANGEBYSCORE z 0 3", "z zremrangebyscore"},
			{"ZREMRANGEBYRANK z 0 0", "z zremrangebyrank"}, {"ZRANGESTORE y z 0 -1", "y zrangestore"},
			{"ZUNIONSTORE u 1 z", "u zunionstore"}, {"ZINTERSTORE u 2 z nothere", "u del"}, {"ZPOPMAX z 9", "z zpopmax, z del"},
			{"HSET h a 1", "h hset"}, {"HINCRBYFLOAT h a 1", "h hincrbyfloat"}, {"ZADD z 1 a 2 b 3 c", "z zadd"},
			{"ZPOPMIN z 9", "z zpopmin, z del"}, {"ZADD z 1 a 2 b 3 c", "z zadd"}, {"ZREMRANGEBYRANK z 0 -1", "z zremrangebyrank, z del"},
			{"ZADD z 1 a 2 b 3 c 4 d", "z zadd"}, {"BZPOPMIN z 1", "z zpopmin"}, {"BZPOPMAX z 1", "z zpopmax"}, {"BZMPOP 1 1 z MAX", "z zpopmax"},
			{"BZMPOP 1 1 z MIN", "z zpopmin, z del"},
			{"PFADD pf a", "pf pfadd"}, {"PFADD pf a", ""}, {"PFCOUNT pf", ""}, {"PFMERGE pf2 pf", "pf2 pfadd"},
			{"GEOADD geo 1 1 a", "geo zadd"}, {"GEOADD geo 1 1 a", ""}, {"GEORADIUS geo 1 1 1 km", ""}, {"GEORADIUS geo 1 1 1 km STORE near", "near georadiusstore"},
			{"GEOSEARCHSTORE near geo FROMMEMBER a BYRADIUS 1 km", "near geosearchstore"}, {"GEORADIUS geo 9 9 1 km STOREDIST near", "near del"},
		} {
			if got := c.Do(strings.Fields(step.words)...); got.IsError() {
				t.Errorf("%s: %s", step.words, servertest.Show(got))
			}
			if step.events == "" {
				continue
			}
			for _, e := range strings.Split(step.events, ", ") {
				s.NextEvents("__keyspace@0__:" + e)
			}
		}

		// Both kinds of channels, with the database; chosen classes only; transactions.
		r.Configure(func(s *server.Settings) { s.KeyEvents = "KEg$nm" })
		c.Want("OK", "SELECT", "3")
		c.Want("nil", "GET", "k")
		c.Want("OK", "MULTI")
		for _, words := range []string{"SET k 1", "SADD s 1", "DEL k"} {
			c.Want("QUEUED", strings.Fields(words)...)
		}
		c.Want("[OK :1 :1]", "EXEC")
		for _, e := range []string{"k keymiss", "k new", "k set", "s new", "k del"} {
			key, name, _ := strings.Cut(e, " ")
			s.NextEvents("__keyspace@3__:"+key+" "+name, "__keyevent@3__:"+name+" "+key)
		}
	})
}

// A key's expiry is told once, whether a write or nobody comes before the sweeper.
func TestExpiredIsToldOnce(t *testing.T) {
	for name, nodes := range map[string]int{"alone": 1, "ring": 3} {
		servertest.RunVirtual(t, name, func(t *testing.T) {
			rigs := servertest.NewCluster(t, nodes, nodes, func(o *server.Options) { o.Settings.KeyEvents = "EAn" }).Servers
			c, s := rigs[0].DialForward(), rigs[len(rigs)-1].Dial(rigs[len(rigs)-1].ForwardAddr)
			s.Do("PSUBSCRIBE", "__key*")
			for _, words := range []string{"SET k v PX 1", "SADD s 1", "PEXPIRE s 1", "SADD end 1"} {
				c.Do(strings.Fields(words)...)
			}
			seen := map[string]int{}
			for seen["expired k"]+seen["expired s"] < 2 {
				v, err := s.Read()
				if err != nil {
					t.Fatal(err)
				}
				seen[strings.TrimPrefix(v.Elems[2].Str, "__keyevent@0__:")+" "+v.Elems[3].Str]++
			}
			// Each round writes to a key that has expired and may not have been told of.
			for range 50 {
				c.Do("SADD", "s", "1")
				c.Do("PEXPIRE", "s", "1")
				servertest.Eventually(t, "the key has expired", func() bool { return c.Do("EXISTS", "s").Int == 0 })
			}
			c.Do("DEL", "end")
			for seen["del end"] == 0 || seen["expired s"] < 51 {
				v, err := s.Read()
				if err != nil {
					t.Fatal(err)
				}
				seen[strings.TrimPrefix(v.Elems[2].Str, "__keyevent@0__:")+" "+v.Elems[3].Str]++
			}
			want := map[string]int{"set k": 1, "expire k": 1, "expired k": 1, "new k": 1, "new s": 51, "sadd s": 51, "expire s": 51, "expired s": 51, "new end": 1, "sadd end": 1, "del end": 1}
			if fmt.Sprint(seen) != fmt.Sprint(want) {
				t.Errorf("told were\n%v, want\n%v", seen, want)
			}
		})
	}
}

// Every event reaches clients of the forwarding port, wherever the write ran, and cluster clients only at the node where it ran.
func TestEventsOfARing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3, func(o *server.Options) { o.Settings.KeyEvents = "KA" })
		whole := w.Servers[0].DialForward()
		whole.Do("PSUBSCRIBE", "__key*")
		var own []*servertest.Client
		for _, r := range w.Servers {
			c := r.DialCluster()
			c.Do("PSUBSCRIBE", "__key*")
			own = append(own, c)
		}
		c := w.Servers[1].DialForward()
		primaries := make([]int, len(w.Servers))
		for i := range 30 {
			key := fmt.Sprintf("k%d", i)
			c.Want("OK", "SET", key, "v")
			whole.NextEvents("__keyspace@0__:" + key + " set")
			homes, _ := w.ReplicasOf(key)
			own[homes[0]].NextEvents("__keyspace@0__:" + key + " set")
			primaries[homes[0]]++
		}
		for i, n := range primaries {
			if n == 0 {
				t.Errorf("node %d is the primary of no key", i+1)
			}
		}
		synctest.Wait()
		c.Do("PUBLISH", "__key_end", "x")
		for _, c := range own { // nothing came in between
			c.NextEvents("__key_end x")
		}
	})
}
