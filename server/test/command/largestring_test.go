package command_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/keyspace/evict"
	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testenv"
	"github.com/rondokv/rondo/test/testseed"
)

// isPaged reports whether any replica stores pages of a string.
func isPaged(w *servertest.Cluster, key string) bool {
	name := []byte(key)
	return slices.ContainsFunc(w.Nodes[0].KeyInfo(object.KeyRef{Name: name}, command.Slot(name)), func(r cluster.KeyReport) bool { return r.Elements > 0 })
}

func TestChangeOfPagedStringSendsLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 4, 3)
		_, c := dialFor(w, "{c}")
		c.Want("OK", "CONSISTENCY", "WRITE", "ALL")
		c.Want("OK", "SET", "{c}", strings.Repeat("a", 50000))
		c.Want(":50001", "APPEND", "{c}", "b")
		var sent atomic.Int64
		w.Lose.Store(new(func(_, _ object.NodeID, m peerwire.Message) bool {
			sent.Add(int64(len(peerwire.AppendFrame(nil, m))))
			return false
		}))
		c.Want("[:98]", "BITFIELD", "{c}", "INCRBY", "u8", "0", "1")
		if bytes := sent.Load(); bytes >= 16<<10 || !isPaged(w, "{c}") {
			t.Errorf("the string is not paged: %d bytes were sent", bytes)
		}
		c.Want(":50002", "APPEND", "{c}", "c")
		c.Want(`"abc"`, "GETRANGE", "{c}", "-3", "-1")
	})
}

// A Bloom filter in a bitmap sets bits at any offset that Redis takes, and often in a script.
func TestBitmapIsLongerThanAnArgument(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		servertest.RunVirtual(t, strconv.Itoa(nodes), func(t *testing.T) {
			r := servertest.NewCluster(t, nodes, nodes, func(o *server.Options) { o.Settings.MaxBulk = 64 << 20 }).Servers[0]
			c := r.DialForward()
			const last = "4294967295"
			c.Want("OK", "SELECT", "1")
			c.Want(":0", "EVAL", "return redis.call('SETBIT', KEYS[1], ARGV[1], 1)", "1", "k", last)
			c.Want("[:0]", "BITFIELD", "k", "SET", "u1", "3000000000", "1")
			c.Want(":1", "GETBIT", "k", last)
			c.Want(":536870912", "STRLEN", "k")
			c.Want("-ERR bit offset is not an integer or out of range", "SETBIT", "k", "4294967296", "1")
		})
	}
}

// A replica that has only the last of two appends must neither show zeros for the first, nor store them.
func TestPagedStringOnAStaleReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		stale := object.NodeID(w.PreferenceList("{c}")[2])
		c, _ := dialFor(w, "{c}")
		at := w.Servers[stale-1].DialForward()
		at.Want("OK", "CONSISTENCY", "ONE")
		x, y := strings.Repeat("x", 20<<10), strings.Repeat("y", 3000)
		for i, run := range []servertest.Runner{servertest.Plainly, servertest.InMulti, inScript} {
			key := "{c}" + strconv.Itoa(i)
			c.Do("AT", "ALL", "SETRANGE", key, "0", x)
			w.Lose.Store(new(func(_, to object.NodeID, m peerwire.Message) bool {
				write, ok := m.(*peerwire.Write)
				return to == stale && (!ok || write.Reason == peerwire.ReasonClient) && servertest.RowsIn(m) > 3
			}))
			c.Do("APPEND", key, y)
			c.Do("APPEND", key, "z")
			got := run(at, []string{"GETRANGE", key, "21000", "21002"}, []string{"GET", key})
			if got[0].Str != "yyy" || got[1].Str != x+y+"z" {
				t.Errorf("way %d: GETRANGE returns %q, and GET %d bytes with %d zeros", i, got[0].Str, len(got[1].Str), strings.Count(got[1].Str, "\x00"))
			}
			w.Lose.Store(nil)
		}
	})
}

// Without a majority, a read at ONE is served unless it could show zeros that the string never had.
func TestPagedStringOnTheLastReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		c, text := w.Servers[0].DialForward(), strings.Repeat("x", 20<<10)
		c.Do("AT", "ALL", "SET", "{c}log", text)
		c.Do("AT", "ALL", "APPEND", "{c}log", "y")
		c.Do("AT", "ALL", "SETBIT", "{c}sparse", "900000", "1")
		w.Kill(1, 2)
		w.Kill(2, 3)
		c.Want("OK", "CONSISTENCY", "ONE")
		for i, run := range []servertest.Runner{servertest.Plainly, servertest.InMulti} {
			got := run(c, []string{"GETRANGE", "{c}log", "-2", "-1"}, []string{"GET", "{c}log"}, []string{"EXISTS", "{c}sparse"})
			if got[0].Str != "xy" || got[1].Str != text+"y" || got[2].Int != 1 {
				t.Errorf("way %d: %.80s, %.80s, %s", i, servertest.Show(got[0]), servertest.Show(got[1]), servertest.Show(got[2]))
			}
		}
		c.Want(`"xy"`, "EVAL_RO", "return redis.call('GETRANGE', KEYS[1], -2, -1)", "1", "{c}log")
		c.Want(":1", "GETBIT", "{c}sparse", "900000")
		c.Want(":1", "BITCOUNT", "{c}sparse")
		c.Want(":900000", "BITPOS", "{c}sparse", "1")
		c.Want(":112501", "STRLEN", "{c}sparse")
		if got := c.Do("GET", "{c}sparse"); !strings.HasPrefix(got.Str, "UNAVAILABLE") {
			t.Errorf("GET of a string with gaps: %.80s", servertest.Show(got))
		}
	})
}

func TestWritesBelowQuorumMakeNoPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		c, _ := dialFor(w, "{c}")
		for _, level := range []string{"ONE", "ANY", "QUORUM/SLOPPY"} {
			c.Want("OK", "CONSISTENCY", "WRITE", level)
			for i, run := range []servertest.Runner{servertest.Plainly, servertest.InMulti, inScript} {
				run(c, []string{"SETRANGE", "{c}", "40000", "x"})
				if isPaged(w, "{c}") {
					t.Fatalf("way %d at %s has made pages", i, level)
				}
			}
		}
	})
}

// As in Redis, zeros count towards maxmemory.
func TestPagedStringCountsWithItsLength(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := servertest.NewCluster(t, 1, 1).Servers[0].DialForward()
		for _, line := range []string{
			"SETRANGE k 199999 x", "SETBIT k 5 1", "SETRANGE k 3000000 x", "APPEND k y", "SET k v", "SETRANGE k 50000 x", "DEL k", "SETBIT k 800000 1",
		} {
			c.Do(strings.Fields(line)...)
			if length, used := c.Do("STRLEN", "k").Int, c.Do("MEMORY", "USAGE", "k").Int; used < length || used > length+2048 {
				t.Errorf("after %s, %d bytes count as %d", line, length, used)
			}
		}
	})
}

// dialNewRedis starts a redis-server and returns its client.
func dialNewRedis(t *testing.T) *servertest.Client {
	testenv.Tool(t, "redis-server")
	dir, err := os.MkdirTemp("", "rondo") // short: a socket's path may have 107 bytes
	if err != nil {
		t.Fatal(err)
	}
	socket := filepath.Join(dir, "s")
	redis := exec.Command("redis-server", "--port", "0", "--unixsocket", socket, "--save", "", "--dir", dir)
	if err := redis.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = redis.Process.Kill(); _ = redis.Wait(); _ = os.RemoveAll(dir) })
	var conn net.Conn
	servertest.Eventually(t, "redis-server listens", func() bool { conn, err = net.Dial("unix", socket); return err == nil })
	t.Cleanup(func() { _ = conn.Close() })
	return &servertest.Client{T: t, Conn: conn}
}

// largeStringCommand returns a random command on strings of up to some 40 KB, in one slot.
func largeStringCommand(r *rand.Rand) []string {
	pick := func(of ...string) string { return of[r.IntN(len(of))] }
	below := func(n int) int { // often near the end of a page
		if i := r.IntN(n); r.IntN(2) == 0 {
			return i
		}
		return max(r.IntN(n)&^(n/40-1)+r.IntN(20)-10, 0)
	}
	text := func(most int) string {
		b := make([]byte, r.IntN(most))
		for i := range b {
			b[i] = byte('a' + r.IntN(26))
		}
		return string(b)
	}
	const size = 40 << 10
	bit := func() string { return strconv.Itoa(below(8 * size)) }
	index := func() string { return strconv.Itoa(below(size) * (1 - 2*r.IntN(2))) }
	key, other := pick("{c}a", "{c}b"), pick("{c}a", "{c}b")
	if r.IntN(8) == 0 {
		return [][]string{
			{"DEL", key}, {"GETDEL", key}, {"SET", key, text(size), pick("GET", "KEEPTTL", "NX", "XX")}, {"GETSET", key, text(9)}, {"RENAME", key, other},
			{"COPY", key, other, "REPLACE"}, {"BITOP", pick("AND", "XOR"), key, other, "{c}a"}, {"EXPIREAT", key, "9000000000"}, {"GETEX", key, "PERSIST"},
		}[r.IntN(9)]
	}
	return [][]string{
		{"SETBIT", key, bit(), pick("0", "1")}, {"SETBIT", key, bit(), "1"}, {"APPEND", key, text(1500)}, {"SETRANGE", key, strconv.Itoa(below(size)), text(7000)},
		{"BITFIELD", key, "INCRBY", "i64", bit(), "-77777777777", "GET", "u63", bit(), "SET", "u5", bit(), "21"}, {"GETBIT", key, bit()},
		{"BITCOUNT", key}, {"BITCOUNT", key, index(), index(), pick("BIT", "BYTE")}, {"BITPOS", key, pick("0", "1"), index()},
		{"GETRANGE", key, index(), index()}, {"GET", key}, {"MGET", key, other}, {"STRLEN", key}, {"INCR", key}, {"HGET", key, "f"},
		{pick("TYPE", "EXISTS", "EXPIRETIME"), key}, {"LCS", key, "{c}none", "LEN"},
	}[r.IntN(17)]
}

func TestLargeStringsAgainstRedis(t *testing.T) { comparePagesWithRedis(t, largeStringCommand) }

// comparePagesWithRedis runs random commands in all ways. RONDO_PAGES_ROUNDS sets a longer run.
func comparePagesWithRedis(t *testing.T, random func(*rand.Rand) []string) {
	rounds, err := strconv.Atoi(os.Getenv("RONDO_PAGES_ROUNDS"))
	if err != nil {
		rounds = testseed.Size(120, 40)
	}
	redis, seed := dialNewRedis(t), testseed.First()
	synctest.Test(t, func(t *testing.T) {
		redis.T = t
		for _, nodes := range []struct{ all, replicas int }{{1, 1}, {4, 3}} {
			w, r := servertest.NewCluster(t, nodes.all, nodes.replicas), rand.New(rand.NewPCG(seed, 3))
			redis.Do("FLUSHALL")
			var clients []*servertest.Client
			for _, s := range w.Servers {
				clients = append(clients, s.DialForward())
			}
			// One replica misses many writes, so that reads have to merge its pages with those of others.
			late, lossy := object.NodeID(w.PreferenceList("{c}")[nodes.replicas-1]), new(atomic.Bool)
			w.Lose.Store(new(func(_, to object.NodeID, m peerwire.Message) bool {
				return servertest.RowsIn(m) > 0 && to == late && lossy.Load()
			}))
			for round := range rounds {
				lossy.Store(r.IntN(3) == 0)
				commands := make([][]string, 1+r.IntN(5))
				for i := range commands {
					commands[i] = random(r)
				}
				how := r.IntN(4)
				run := []servertest.Runner{servertest.Plainly, servertest.InMulti, inScript, inTwoSlots}[how]
				want, got := run(redis, commands...), run(clients[r.IntN(len(clients))], commands...)
				for i := range want {
					if servertest.Show(want[i]) != servertest.Show(got[i]) {
						t.Fatalf("seed %d, %d nodes, round %d, way %d: command %d of %.40q\nredis %.99s\nrondo %.99s", seed, nodes.all, round, how, i, commands, servertest.Show(want[i]), servertest.Show(got[i]))
					}
				}
			}
		}
	})
}

func TestOwnCommandsOnAPagedString(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		c := w.Servers[0].DialForward()
		for _, size := range []int{20 << 10, 600 << 10} { // few pages, and a long collection
			value := strings.Repeat("x", size)
			c.Do("SET", "{c}k", value[1:])
			c.Do("APPEND", "{c}k", "x")
			c.Want(`"raw"`, "OBJECT", "ENCODING", "{c}k")
			c.Want(":1", "DBSIZE")
			if got := c.Do("GETCTX", "{c}k").Elems[1].Elems; len(got) != 1 || got[0].Str != value {
				t.Errorf("GETCTX has %d values, or another value", len(got))
			}
			c.Want(":1", "COPY", "{c}k", "cart:{c}")
			c.Do("SETBIT", "cart:{c}", "0", "1")
			if got := c.Do("GETCTX", "cart:{c}").Elems[1].Elems; len(got) != 1 || got[0].Str != "\xf8"+value[1:] {
				t.Errorf("the key with siblings has %d values, or another value", len(got))
			}
			c.Want(":0", "DELEX", "{c}k", "IFEQ", "")
			c.Want(":1", "DELEX", "{c}k", "IFEQ", value)
			c.Want(":1", "DEL", "cart:{c}")
		}
	})
}

func TestConcurrentChangesOfAPagedString(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewBusyCluster(t, 3, 3)
		w.Servers[0].DialForward().Do("SETRANGE", "k", "16000", "\x00")
		var all sync.WaitGroup
		for i := range 6 {
			c := w.Servers[i%3].DialForward()
			all.Go(func() {
				for j := range 30 {
					c.Do("APPEND", "k", strings.Repeat("\x01", 300))
					c.Do("SETBIT", "k", strconv.Itoa(600*j+i), "1")
				}
			})
		}
		all.Wait()
		c := w.Servers[1].DialForward()
		c.Want(":70001", "STRLEN", "k")
		c.Want(":54180", "BITCOUNT", "k")
	})
}

// A small change reads few rows and sends few bytes, whatever the length of the string.
func TestSmallChangeOfALargeStringSendsLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		c, _ := dialFor(w, "{c}")
		c.Want("OK", "CONSISTENCY", "WRITE", "ALL")
		c.Do("SET", "{c}", strings.Repeat("x", 2<<20))
		c.Do("APPEND", "{c}", "x")
		var sent atomic.Int64
		w.Lose.Store(new(func(_, _ object.NodeID, m peerwire.Message) bool {
			sent.Add(int64(len(peerwire.AppendFrame(nil, m))))
			return false
		}))
		for i, run := range []servertest.Runner{servertest.Plainly, servertest.InMulti, inScript} {
			for _, line := range []string{
				"SETBIT {c} 8#000 1", "APPEND {c} #", "SETRANGE {c} 70000 #", "BITFIELD {c} INCRBY u8 900000 1", "GETBIT {c} 5", "STRLEN {c}",
				"GETRANGE {c} -9000 -8990", "BITCOUNT {c} 5000 5100", "BITPOS {c} 1", "BITPOS {c} 0 70000", "EXPIRE {c} 9000", "SET {c} v NX",
			} {
				rows, bytes := w.RowsRead.Load(), sent.Load()
				run(c, strings.Fields(strings.ReplaceAll(line, "#", strconv.Itoa(i))))
				if rows, bytes = w.RowsRead.Load()-rows, sent.Load()-bytes; rows > 100 || bytes > 16<<10 {
					t.Errorf("way %d: %s reads %d rows and sends %d bytes", i, line, rows, bytes)
				}
			}
		}
	})
}

const largeStringLen = 100_000

func largeString(letter string) string { return strings.Repeat(letter, largeStringLen) }

// stringCluster is a virtual cluster that counts how often a large string is read, written and sent.
type stringCluster struct {
	*servertest.Cluster
	clients   []*servertest.Client
	bytesSent atomic.Int64
	skipped   atomic.Uint64 // the node that gets no Write; 0: none
}

func onStringCluster(t *testing.T, nodes int, test func(*testing.T, *stringCluster)) {
	t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			w := servertest.NewSettledCluster(t, nodes, nodes)
			s := &stringCluster{Cluster: w}
			for node := range nodes {
				s.clients = append(s.clients, w.Dial(node))
			}
			w.Lose.Store(new(func(_, to object.NodeID, m peerwire.Message) bool {
				if m.Kind() != peerwire.KindForwardReply {
					s.bytesSent.Add(int64(len(peerwire.AppendFrame(nil, m))))
				}
				return m.Kind() == peerwire.KindWrite && uint64(to) == s.skipped.Load()
			}))
			test(t, s)
		})
	})
}

type stringCopies struct{ read, written, sent int64 }

func (s *stringCluster) copies(work func()) stringCopies {
	synctest.Wait()
	read, written, sent := s.BytesRead.Load(), s.BytesWritten.Load(), s.bytesSent.Load()
	work()
	synctest.Wait()
	return stringCopies{(s.BytesRead.Load() - read) / largeStringLen, (s.BytesWritten.Load() - written) / largeStringLen, (s.bytesSent.Load() - sent) / largeStringLen}
}

// stringWays run a command, and return its reply. The keys {k}near and far make transactions of one slot and of two slots.
func stringWays() map[string]func(*servertest.Client, []string) resp.Value {
	multi := func(other string) func(*servertest.Client, []string) resp.Value {
		return func(c *servertest.Client, words []string) resp.Value {
			c.Want("OK", "MULTI")
			c.Want("QUEUED", "GET", other)
			c.Want("QUEUED", words...)
			return c.Do("EXEC").Elems[1]
		}
	}
	script := func(other string) func(*servertest.Client, []string) resp.Value {
		return func(c *servertest.Client, words []string) resp.Value {
			return c.Do(append([]string{"EVAL", "redis.call('INCR', KEYS[2]) return redis.call(unpack(ARGV))", "2", "k", other}, words...)...)
		}
	}
	return map[string]func(*servertest.Client, []string) resp.Value{
		"alone": func(c *servertest.Client, words []string) resp.Value { return c.Do(words...) },
		"in a pipeline": func(c *servertest.Client, words []string) resp.Value {
			c.Send(append(servertest.Encode("EXPIRE", "k", "1000"), servertest.Encode(words...)...))
			c.Next(":1")
			reply, err := c.Read()
			if err != nil {
				c.T.Fatal(err)
			}
			return reply
		},
		"in MULTI": multi("{k}near"), "in MULTI of two slots": multi("far"), "in a script": script("{k}near"), "in a script of two slots": script("far"),
	}
}

func wantString(c *servertest.Client, want string, words ...string) {
	c.T.Helper()
	if got := c.Do(words...); got.Str != want {
		c.T.Errorf("%v: %.40s of %d bytes, want %.10q of %d bytes", words, servertest.Show(got), len(got.Str), want, len(want))
	}
}

func TestCommandsLeaveLargeStringsAlone(t *testing.T) {
	t.Parallel()
	value := largeString("a")
	commands := []struct {
		line, reply, left string // reply is a prefix
		reads             bool
	}{
		{"EXPIRE k 500", ":1", value, false}, {"PEXPIREAT k 9000000000000 GT", ":1", value, false}, {"PERSIST k", ":1", value, false},
		{"TTL k", ":1000", value, false}, {"EXISTS k none", ":1", value, false}, {"TOUCH k", ":1", value, false}, {"TYPE k", "string", value, false},
		{"STRLEN k", ":100000", value, false}, {"OBJECT ENCODING k", `"raw"`, value, false}, {"MEMORY USAGE k", ":100", value, false},
		{"SET k b NX", "nil", value, false}, {"SET k b", "OK", "b", false}, {"SET k b XX KEEPTTL", "OK", "b", false},
		{"DEL k", ":1", "", false}, {"UNLINK k", ":1", "", false},
		{"GETEX k EX 500", `"aaa`, value, true}, {"GET k", `"aaa`, value, true}, {"MGET k none", `["aaa`, value, true},
		{"GETRANGE k -2 -1", `"aa"`, value, true}, {"GETSET k b", `"aaa`, "b", true}, {"GETDEL k", `"aaa`, "", true},
	}
	for _, nodes := range []int{1, 3} {
		onStringCluster(t, nodes, func(t *testing.T, s *stringCluster) {
			for j, way := range slices.Sorted(maps.Keys(stringWays())) {
				run := stringWays()[way]
				for i, tc := range commands {
					if servertest.ThinnedOut(i, j) {
						continue
					}
					c, reply := s.clients[i%nodes], ""
					c.Want("OK", "SET", "k", value, "EX", "1000")
					got := s.copies(func() { reply = servertest.Show(run(c, strings.Fields(tc.line))) })
					if !strings.HasPrefix(reply, tc.reply) || !tc.reads && got != (stringCopies{}) {
						t.Errorf("%s %s: %.40s, copies %+v", tc.line, way, reply, got)
					}
					wantString(c, tc.left, "AT", "ONE", "GET", "k")
				}
			}
		})
	}
}

func TestUpkeepLeavesLargeStringsAlone(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		onStringCluster(t, nodes, func(t *testing.T, s *stringCluster) {
			homes, _ := s.ReplicasOf("k")
			c := s.clients[homes[0]]
			c.Want("OK", "SET", "k", largeString("a"))
			c.Want("OK", "SET", "{k}kept", largeString("a"))
			if got := s.copies(func() { wantString(c, largeString("a"), "GETEX", "k", "EX", "1") }); got.written+got.sent != 0 {
				t.Errorf("GETEX: copies %+v", got)
			}
			got := s.copies(func() {
				c.Want("OK", "WATCH", "k")
				<-time.After(2 * time.Second)
				c.Want(":1", "DBSIZE")
				c.Want(`["0" ["{k}kept"]]`, "SCAN", "0", "COUNT", "100000")
				for _, n := range s.Nodes {
					n.Evictor().SetLimit(evict.Limit{Policy: "allkeys-lru", Bytes: largeStringLen / 2})
				}
				<-time.After(5 * time.Second)
				c.Want(":0", "DBSIZE")
			})
			if got != (stringCopies{}) {
				t.Errorf("WATCH, the sweep, SCAN and eviction: copies %+v", got)
			}
		})
	}
}

func TestReplicasThatMissWritesOfLargeStrings(t *testing.T) {
	t.Parallel()
	onStringCluster(t, 3, func(t *testing.T, s *stringCluster) {
		homes, _ := s.ReplicasOf("k")
		primary, stale := s.clients[homes[0]], s.clients[homes[2]]
		missed := func(reply string, words ...string) {
			synctest.Wait()
			s.skipped.Store(uint64(homes[2] + 1))
			primary.Want(reply, words...)
			synctest.Wait()
			s.skipped.Store(0)
		}
		primary.Want("OK", "SET", "k", largeString("a"))
		missed(":1", "EXPIRE", "k", "500")
		if got := s.copies(func() { stale.Want(":500", "TTL", "k") }); got != (stringCopies{}) {
			t.Errorf("the repair of an expiry: copies %+v", got)
		}

		missed("OK", "SET", "k", largeString("b"))
		primary.Want(":1", "EXPIRE", "k", "600")
		synctest.Wait()
		wantString(stale, largeString("a"), "AT", "ONE", "GET", "k") // stale, but neither empty nor missing
		wantString(stale, largeString("b"), "GET", "k")

		// An ack at ALL stands for the string too, although only a quorum was read.
		primary.Want("OK", "CONSISTENCY", "WRITE", "ALL")
		for way, run := range stringWays() {
			value := largeString("c") + way
			missed("OK", "AT", "QUORUM", "SET", "k", value)
			run(primary, []string{"EXPIRE", "k", "700"})
			wantString(stale, value, "AT", "ONE", "GET", "k")
		}
	})
}

// A field travels without its value only to replicas that have the value.
func TestReplicasThatMissWritesOfLargeFields(t *testing.T) {
	t.Parallel()
	onStringCluster(t, 3, func(t *testing.T, s *stringCluster) {
		homes, _ := s.ReplicasOf("k")
		primary, stale := s.clients[homes[0]], s.clients[homes[2]]
		expire := strings.Fields("HEXPIRE k 500 FIELDS 1 f")
		primary.Want(":1", "AT", "ALL", "HSET", "k", "f", largeString("a"))
		servertest.InMulti(primary, []string{"HSET", "k", "f", largeString("b")}, expire)
		synctest.Wait()
		for _, c := range s.clients {
			wantString(c, largeString("b"), "AT", "ONE", "HGET", "k", "f")
		}

		primary.Want("OK", "CONSISTENCY", "WRITE", "ALL")
		s.skipped.Store(uint64(homes[2] + 1))
		primary.Want(":0", "AT", "QUORUM", "HSET", "k", "f", largeString("c"))
		synctest.Wait()
		s.skipped.Store(0)
		primary.Want("[:1]", expire...)
		wantString(stale, largeString("c"), "AT", "ONE", "HGET", "k", "f")
	})
}

func TestScriptFetchesLargeStringsTogether(t *testing.T) {
	t.Parallel()
	onStringCluster(t, 3, func(t *testing.T, s *stringCluster) {
		const keys = 20
		homes, _ := s.ReplicasOf("k")
		c := s.clients[homes[1]]
		words := []string{"EVAL", "local n = 0 for _, k in ipairs(KEYS) do n = n + #(redis.call('GET', k) or '') end return n", fmt.Sprint(keys + 1), "far"}
		for i := range keys {
			words = append(words, fmt.Sprint("{k}", i))
			c.Want("OK", "SET", words[len(words)-1], largeString("a"))
		}
		before := s.Sent[peerwire.KindForward].Load()
		c.Want(fmt.Sprint(":", keys*largeStringLen), words...)
		if n := s.Sent[peerwire.KindForward].Load() - before; n > keys/2 {
			t.Errorf("%d forwarded steps for %d strings of one slot", n, keys)
		}
	})
}
