package command_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testseed"
)

const (
	wrongTypeReply = "-WRONGTYPE Operation against a key holding the wrong kind of value"
)

// A node that is alone runs commands on several collections whatever their slots, on both ports and in transactions.
func TestCollectionsAlone(t *testing.T) {
	r := servertest.NewServer(t)
	for prefix, addr := range map[string]string{"a": r.ClusterAddr, "b": r.ForwardAddr} {
		servertest.WantLines(t, r.Dial(addr), prefix, `
			SADD %x 1 2 3 -> :3
			SADD %y 2 3 4 -> :3
			SINTER %x %y -> ["2" "3"]
			SUNION %x %no %y -> ["1" "2" "3" "4"]
			SDIFF %x %y -> ["1"]
			SINTERCARD 2 %x %y -> :2
			SUNIONSTORE %z %x %y -> :4
			SDIFFSTORE %z %z %x -> :1
			SMOVE %x %z 1 -> :1
			SMEMBERS %z -> ["1" "4"]
			HSET %h a 1 b 2 -> :2
			COPY %h %g -> :1
			RENAME %h %z -> OK
			HGETALL %z -> ["a" "1" "b" "2"]
			SINTER %x %z -> `+wrongTypeReply+`
			MULTI -> OK
			HSET %z c 3 -> QUEUED
			EXISTS %z %h %g -> QUEUED
			HLEN %z -> QUEUED
			SINTERSTORE %z %x %y -> QUEUED
			TYPE %z -> QUEUED
			SISMEMBER %z 2 -> QUEUED
			DEL %z -> QUEUED
			SCARD %z -> QUEUED
			HSET %z d 4 -> QUEUED
			HGETALL %z -> QUEUED
			EXEC -> [:1 :2 :3 :2 set :1 :1 :0 :1 ["d" "4"]]
			WATCH %x %z -> OK
			HSET %z d 4 -> :0
			MULTI -> OK
			SADD %x 9 -> QUEUED
			EXEC -> nilarray
			SISMEMBER %x 9 -> :0
			WATCH %z -> OK
			HSET %z d 5 -> :0
			HDEL %z e -> :0
			UNWATCH -> OK
			WATCH %z -> OK
			HGET %z d -> "5"
			MULTI -> OK
			HINCRBY %z d 1 -> QUEUED
			EXEC -> [:6]`)
	}
}

// On a ring of several nodes the commands on one slot run wherever the client asks, and those over several slots are refused.
func TestCollectionsOverNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 5, 3)
		for i, r := range w.Servers {
			servertest.WantLines(t, r.DialForward(), string(rune('a'+i)), `
			HSET %h f 1 g 2 -> :2
			HGET %h f -> "1"
			HMGET %h g no f -> ["2" nil "1"]
			HLEN %h -> :2
			HGETALL %h -> ["f" "1" "g" "2"]
			HINCRBY %h f 4 -> :5
			TYPE %h -> hash
			GET %h -> `+wrongTypeReply+`
			HDEL %h f g -> :2
			EXISTS %h -> :0
			SADD {%}x 1 2 3 -> :3
			SADD {%}y 2 3 4 -> :3
			SADD %z 3 -> :1
			SINTER {%}x {%}y -> ["2" "3"]
			SINTERCARD 2 {%}x {%}y LIMIT 1 -> :1
			SUNIONSTORE {%}z {%}x {%}y -> :4
			SUNIONSTORE {%}z {%}x -> :3
			SMEMBERS {%}z -> ["1" "2" "3"]
			SINTER {%}x %z -> ["3"]
			SUNION {%}x %z -> ["1" "2" "3"]
			SDIFFSTORE %d {%}x %z -> :2
			SINTERCARD 2 {%}x %z -> :1
			SMOVE %d {%}y 1 -> :1
			RENAME {%}x {%}r -> OK
			SMEMBERS {%}r -> ["1" "2" "3"]
			SCARD {%}r -> :3
			MULTI -> OK
			SADD %z 4 -> QUEUED
			HSET %h f 1 -> QUEUED
			EXISTS %z %h -> QUEUED
			SCARD %z -> QUEUED
			DEL %z -> QUEUED
			SADD %z 5 -> QUEUED
			SMEMBERS %z -> QUEUED
			EXEC -> [:1 :1 :2 :2 :1 :1 ["5"]]
			MULTI -> OK
			SINTER {%}r %z -> QUEUED
			EXEC -> [[]]
			WATCH %h -> OK
			HSET %h f 2 -> :0
			MULTI -> OK
			HSET %h f 3 -> QUEUED
			EXEC -> nilarray
			WATCH %h -> OK
			MULTI -> OK
			HSET %h f 3 -> QUEUED
			EXEC -> [:0]
			HGET %h f -> "3"`)
			if info := servertest.Show(r.DialForward().Do("KEYINFO", string(rune('a'+i))+"h")); strings.Count(info, `"type" "hash"`) != 3 {
				t.Errorf("KEYINFO does not show a hash on 3 replicas: %s", info)
			}
		}
	})
}

// SCAN TYPE knows the type of a collection without its elements.
func TestScanByType(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	c.Do("SET", "string", "v")
	c.Do("HSET", "hash", "a", "1")
	c.Do("SADD", "set", "m")
	c.Do("SADD", "emptied", "m")
	c.Do("SREM", "emptied", "m")
	c.Do("HSET", "replaced", "a", "1")
	c.Do("DEL", "replaced")
	c.Do("SADD", "replaced", "m")
	for kind, want := range map[string][]string{
		"string": {"string"}, "hash": {"hash"}, "set": {"replaced", "set"}, "SET": {"replaced", "set"}, "list": nil, "zset": nil, "nothing": nil,
	} {
		var got []string
		for _, v := range c.Do("SCAN", "0", "COUNT", "1000", "TYPE", kind).Elems[1].Elems {
			got = append(got, v.Str)
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("SCAN TYPE %s: %q, want %q", kind, got, want)
		}
	}
	c.Want(":4", "DBSIZE")
}

// The members of a small set are looked up in large sets, in one slot and over several, also under the pending writes of a transaction.
func TestSmallSetAgainstLargeSets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		for _, c := range []*servertest.Client{servertest.NewServer(t).DialForward(), w.Servers[0].DialForward()} {
			set, sorted := []string{"SADD", "{c}s"}, []string{"ZADD", "{c}z"}
			for i := range 1000 {
				set, sorted = append(set, strconv.Itoa(i)), append(sorted, "2", strconv.Itoa(i))
			}
			servertest.Plainly(c, set, sorted)
			for _, few := range []string{"{c}few", "far"} {
				var commands [][]string
				for _, line := range []string{"SADD F 1 998 999 x", "SREM {c}s 998", "SINTER {c}s F", "SADD {c}s 998", "SDIFF F {c}s", "ZINTERSTORE F 3 {c}z F {c}s", "ZSCORE F 998", "DEL F"} {
					commands = append(commands, strings.Fields(strings.ReplaceAll(line, " F", " "+few)))
				}
				for name, run := range map[string]servertest.Runner{"plain": servertest.Plainly, "MULTI": servertest.InMulti, "script": inScript} {
					var got []string
					for _, reply := range run(c, commands...) {
						got = append(got, servertest.Show(reply))
					}
					if want := `:4 :1 ["1" "999"] :1 ["x"] :3 "4" :1`; strings.Join(got, " ") != want {
						t.Errorf("%s, %s: %v, want %s", few, name, got, want)
					}
				}
			}
		}
	})
}

// Long lists are shown whole and in order, on one node and on a ring: sent while they are read, and as one value in a transaction.
func TestLongLists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, r := range []*servertest.Server{servertest.NewServer(t), servertest.NewCluster(t, 3, 3).Servers[1]} {
			c := r.DialForward()
			push := []string{"RPUSH", "l"}
			for i := range 2000 {
				push = append(push, strconv.Itoa(i))
			}
			c.Want(":2000", push...)
			c.Want(":2001", "LPUSH", "l", "-1")
			c.Want("OK", "LSET", "l", "6", "five")
			want := func(got []string) {
				t.Helper()
				if len(got) != 2001 || got[0] != "-1" || got[6] != "five" || got[2000] != "1999" {
					t.Fatalf("%d elements: %.200q", len(got), got)
				}
			}
			texts := func(all ...string) []string {
				var got []string
				v := c.Do(all...)
				if len(v.Elems) == 1 {
					v = v.Elems[0]
				}
				for _, e := range v.Elems {
					got = append(got, e.Str)
				}
				return got
			}
			want(texts("LRANGE", "l", "0", "-1"))
			c.Want("OK", "MULTI")
			c.Want("QUEUED", "LRANGE", "l", "0", "-1")
			want(texts("EXEC"))
			c.Want(`["five" "6"]`, "LRANGE", "l", "6", "7")
			c.Want(`["1998" "1999"]`, "LRANGE", "l", "-2", "-1")
			c.Want("OK", "LTRIM", "l", "-3", "-2")
			c.Want(`["1997" "1998"]`, "LRANGE", "l", "0", "-1")
		}
	})
}

// A replica that has missed pushes finds an index further from its place than it has read. It then reads up to that index, and not the whole list.
func TestIndexBehindMissedPushes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 20_000
		w := servertest.NewCluster(t, 3, 3)
		primary, _ := dialFor(w, "{c}")
		last := w.PreferenceList("{c}")[2]
		behind := w.Servers[last-1].DialForward()
		push := func(command string, from, to int) {
			args := []string{command, "{c}l"}
			for i := from; i < to; i++ {
				args = append(args, strconv.Itoa(i))
			}
			primary.Do(args...)
		}
		push("RPUSH", 0, size)
		primary.Want(":20000", "AT", "ALL", "LLEN", "{c}l")
		w.Lose.Store(new(func(_, to object.NodeID, m peerwire.Message) bool {
			return servertest.RowsIn(m) > 0 && to == object.NodeID(last)
		}))
		for _, c := range []struct{ push, read, want string }{
			{"LPUSH", "LINDEX {c}l 500", `"400"`},
			{"LPUSH", "LRANGE {c}l 500 501", `["300" "301"]`},
			{"RPUSH", "LRANGE {c}l -501 -500", `["19599" "19600"]`},
		} {
			push(c.push, 0, 100)
			synctest.Wait()
			w.Meter.RowsRead.Store(0)
			behind.Want(c.want, strings.Fields(c.read)...)
			if n := w.Meter.RowsRead.Load(); n >= size {
				t.Errorf("%s has read %d rows", c.read, n)
			}
		}
	})
}

// Random commands on a list in rows of their own, alone and in transactions, against a slice.
func TestListsAgainstATwin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for n, r := range []*servertest.Server{servertest.NewServer(t), servertest.NewCluster(t, 3, 3).Servers[1]} {
			rnd := rand.New(rand.NewPCG(uint64(n), 1))
			c := r.DialForward()
			var twin []string
			next := 0
			value := func() string { next++; return fmt.Sprintf("%0200d", next) }
			quoted := func(all []string) string { return `["` + strings.Join(all, `" "`) + `"]` }
			step := func() (reply string, words []string) {
				size := len(twin)
				switch kind := rnd.IntN(7); {
				case kind == 0 || size < 20:
					v, w := value(), value()
					twin = append(twin, v, w)
					return fmt.Sprint(":", size+2), []string{"RPUSH", "l", v, w}
				case kind == 1:
					v := value()
					twin = append([]string{v}, twin...)
					return fmt.Sprint(":", size+1), []string{"LPUSH", "l", v}
				case kind == 2:
					count := 1 + rnd.IntN(3)
					gone := twin[:count]
					twin = twin[count:]
					return quoted(gone), []string{"LPOP", "l", strconv.Itoa(count)}
				case kind == 3:
					last := twin[size-1]
					twin = twin[:size-1]
					return strconv.Quote(last), []string{"RPOP", "l"}
				case kind == 4:
					at := rnd.IntN(size)
					return strconv.Quote(twin[at]), []string{"LINDEX", "l", strconv.Itoa(at - size*rnd.IntN(2))}
				case kind == 5:
					from, to := rnd.IntN(3), size-1-rnd.IntN(3)
					twin = twin[from : to+1]
					return "OK", []string{"LTRIM", "l", strconv.Itoa(from), strconv.Itoa(to - size*rnd.IntN(2))}
				default:
					last := twin[size-1]
					twin = append([]string{last}, twin[:size-1]...)
					return strconv.Quote(last), []string{"LMOVE", "l", "l", "RIGHT", "LEFT"}
				}
			}
			for range 300 {
				if rnd.IntN(2) == 0 {
					reply, words := step()
					c.Want(reply, words...)
					continue
				}
				c.Want("OK", "MULTI")
				var replies []string
				for range 1 + rnd.IntN(4) {
					reply, words := step()
					replies = append(replies, reply)
					c.Want("QUEUED", words...)
				}
				c.Want("["+strings.Join(replies, " ")+"]", "EXEC")
				if t.Failed() {
					return
				}
			}
			c.Want(quoted(twin), "LRANGE", "l", "0", "-1")
		}
	})
}

// Clients that empty a set together get each member once, and all of them, while others come and go.
func TestPopTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := servertest.NewServer(t), servertest.NewBusyCluster(t, 4, 3)
		for name, servers := range map[string][]*servertest.Server{"alone": {r}, "on a ring": w.Servers} {
			c := servers[0].DialForward()
			const members = 1000
			for i := 0; i < members; i += 500 {
				args := []string{"SADD", "s"}
				for j := i; j < i+500; j++ {
					args = append(args, fmt.Sprint("m", j))
				}
				if v := c.Do(args...); v.IsError() {
					t.Fatal(v.Str)
				}
			}
			var mu sync.Mutex
			seen, added := map[string]int{}, members
			var clients sync.WaitGroup
			for i := range 4 {
				c := servers[i%len(servers)].Dial(servers[i%len(servers)].ForwardAddr)
				clients.Go(func() {
					for round := 0; ; round++ {
						if round < 20 {
							c.Do("SADD", "s", fmt.Sprint("late", i, "-", round))
							mu.Lock()
							added++
							mu.Unlock()
						}
						v := c.Do("SPOP", "s", fmt.Sprint(10+round%40))
						if v.IsError() || len(v.Elems) == 0 {
							if v.IsError() {
								t.Errorf("%s: %s", name, v.Str)
							}
							return
						}
						mu.Lock()
						for _, e := range v.Elems {
							seen[e.Str]++
						}
						mu.Unlock()
					}
				})
			}
			clients.Wait()
			for c.Do("SCARD", "s").Int > 0 { // a client can have seen the set empty before the last came
				seen[c.Do("SPOP", "s").Str]++
			}
			if len(seen) != added {
				t.Errorf("%s: %d of %d members", name, len(seen), added)
			}
			for member, n := range seen {
				if n != 1 {
					t.Errorf("%s: %s came %d times", name, member, n)
				}
			}
		}
	})
}

// A command behind SPOP in a pipeline sees the set without what was popped.
func TestPopInAPipeline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, r := range []*servertest.Server{servertest.NewServer(t), servertest.NewCluster(t, 3, 3).Servers[0]} {
			c := r.DialForward()
			longHash(c, 1000, 0, "v")
			size := c.Do("SCARD", "{l}s").Int
			var in []byte
			for range 100 {
				in = append(append(in, servertest.Encode("SPOP", "{l}s")...), servertest.Encode("SCARD", "{l}s")...)
			}
			c.Send(in)
			for i := range int64(100) {
				v, err := c.Read()
				if err != nil || v.Kind != resp.KindBulk {
					t.Fatal(servertest.Show(v), err)
				}
				c.Next(fmt.Sprint(":", size-1-i))
			}
			c.Want("-WRONGTYPE Operation against a key holding the wrong kind of value", "SPOP", "{l}h")
			c.Want("nil", "SPOP", "{l}no")
			c.Want("[]", "SPOP", "{l}s", "0")
			c.Do("DEL", "{l}s")
			c.Want("nil", "SPOP", "{l}s") // though names were drawn
			c.Want(":2", "SADD", "{l}s", "a", "b")
			if got := c.Do("SPOP", "{l}s", "5"); len(got.Elems) != 2 {
				t.Errorf("of two: %s", servertest.Show(got))
			}
		}
	})
}

// A pop whose drawn names are gone begins again. First it waits for what came before it in its pipeline, which nobody else makes durable.
func TestPopBehindWrites(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	longHash(c, 1000, 0, "v")
	if v := c.Do("SPOP", "{l}s"); v.Kind != resp.KindBulk {
		t.Fatal(servertest.Show(v))
	}
	c.Send(slices.Concat(servertest.Encode("DEL", "{l}s"), servertest.Encode("SADD", "{l}s", "x"), servertest.Encode("SPOP", "{l}s")))
	c.Next(":1")
	c.Next(":1")
	c.Next(`"x"`)
	longHash(c, 1000, 0, "v")
	if v := c.Do("SPOP", "{l}s"); v.Kind != resp.KindBulk {
		t.Fatal(servertest.Show(v))
	}
	c.Send(slices.Concat(servertest.Encode("DEL", "{l}s", "in another slot"), servertest.Encode("SPOP", "{l}s")))
	c.Next(":1")
	c.Next("nil")
}

// bulkCase is a large collection. K stands for its key.
type bulkCase struct {
	add, element string // element is a format for a number
	before       string // changes the source in the transaction that copies it
	after        string // runs on the copy in that transaction
	whole        string
}

func bulkCases() []bulkCase {
	return []bulkCase{
		{"SADD K", "m%05d", "SREM K m09000; SADD K m09500x z", "SISMEMBER K m09000; SADD K m20000 m20000x; SREM K m25000; SCARD K", "SMEMBERS K"},
		{
			"HSET K", "f%05[1]d %[1]d", "HINCRBY K f09000 5; HPEXPIREAT K 9999999999999 FIELDS 2 f12000 f15000",
			"HINCRBY K f09000 1; HPEXPIRETIME K FIELDS 1 f12000; HLEN K", "HGETALL K; HPEXPIRETIME K FIELDS 2 f12000 f15000",
		},
		{"ZADD K", "-%[1]d.5 m%05[1]d", "ZINCRBY K 7 m09000", "ZADD K 1 m20000; ZSCORE K m09000", "ZRANGE K 0 -1 WITHSCORES; ZRANK K m15000"},
		{"RPUSH K", "%d", "LSET K 9000 x", "LPOP K 1500; RPOP K 700; RPOP K 900; RPUSH K y; LRANGE K 0 2000", "LRANGE K 0 -1; LINDEX K 15000"},
		{"ZADD K", "%[1]d m%05[1]d", "ZINCRBY K 7 m09000", "ZRANK K m20000; ZPOPMIN K 600", "ZRANGEBYSCORE K 8990 9010; ZCARD K"},
		{
			"XADD K", "1-%d f v", "XGROUP CREATE K g 1-9000; XDEL K 1-9001",
			"XADD K 2-1 f v; XREADGROUP GROUP g c COUNT 600 STREAMS K >; XREVRANGE K 1-20000 - COUNT 600; XLEN K", "XRANGE K - +; XPENDING K g",
		},
	}
}

func (b bulkCase) load(c *servertest.Client, key string) {
	add, between := strings.ReplaceAll(b.add, "K", key)+" ", " "
	if b.add == "XADD K" {
		between = ";" + add
	}
	elements := make([]string, 512)
	for from := 0; from <= object.BulkElements; from += len(elements) {
		for i := range elements {
			elements[i] = fmt.Sprintf(b.element, from+i)
		}
		c.Exec(strings.Split(add+strings.Join(elements, between), ";")...)
	}
}

// repliesOn runs commands on a key in a transaction, after the commands of first. It returns their replies, without the key's name.
func repliesOn(t *testing.T, c *servertest.Client, key, commands string, first ...string) (replies string) {
	t.Helper()
	all := append(first, linesOn(key, commands)...)
	got := c.Exec(all...)
	if len(got.Elems) != len(all) {
		t.Fatalf("%q: %s", all, servertest.Show(got))
	}
	for i, reply := range got.Elems {
		if reply.IsError() {
			t.Fatalf("%s: %s", all[i], reply.Str)
		} else if i >= len(first) {
			replies += strings.ReplaceAll(servertest.Show(reply), key, "K")
		}
	}
	return replies
}

func linesOn(key, commands string) []string {
	return strings.Split(strings.ReplaceAll(commands, " K", " "+key), "; ")
}

// The copy of a large collection behaves like its source, both while it is a pending fill and once it is stored.
func TestFillBehavesLikeItsSource(t *testing.T) {
	for i, b := range bulkCases() {
		for _, place := range []struct {
			nodes int
			to    string
		}{{3, "{s}to"}, {3, "elsewhere"}, {1, "elsewhere"}} {
			if testing.Short() && (place.nodes > 1 || i != 1) {
				continue
			}
			servertest.RunVirtual(t, fmt.Sprint(b.add, place), func(t *testing.T) {
				const from = "{s}from"
				c := servertest.NewCluster(t, place.nodes, place.nodes).Servers[0].DialForward()
				b.load(c, from)
				c.Want(":2", "ZADD", place.to, "1", "old", "2", "m15000")
				copies := append(linesOn(from, b.before), "COPY {s}from {s}between", "RENAME {s}between "+place.to)
				for _, commands := range []string{b.after, b.whole} {
					if got, want := repliesOn(t, c, place.to, commands, copies...), repliesOn(t, c, from, commands); got != want {
						t.Errorf("%s: the copy has %d bytes: %.200s\nthe source has %d bytes: %.200s", commands, len(got), got, len(want), want)
					}
					copies = nil
				}
				c.Want(":0", "EXISTS", "{s}between")
			})
		}
	}
}

// Held as single elements, each of these writes would take more than a node without free memory allows.
func TestBulkWritesNeedLittleMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, testseed.Size(3, 2), testseed.Size(2, 1))
		c := w.Servers[0].DialForward()
		bulkCases()[0].load(c, "a")
		count, members, payload := servertest.Show(c.Do("SCARD", "a")), servertest.Show(c.Do("SMEMBERS", "a")), c.Do("DUMP", "a").Str
		w.NoMemory.Store(true)
		c.Want("OK", "RESTORE", "b", "0", payload)
		c.Want(count, "SUNIONSTORE", "{b}c", "b")
		c.Want("OK", "EVAL", "return redis.call('RENAME', KEYS[1], 'a')", "1", "{b}c")
		if got := servertest.Show(c.Do("SMEMBERS", "a")); got != members {
			t.Errorf("the members have changed: %.200s", got)
		}
	})
}
