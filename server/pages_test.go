package server

import (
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

	"github.com/rondokv/rondo/cluster"
	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/testseed"
	"github.com/rondokv/rondo/internal/test/testenv"
	"github.com/rondokv/rondo/server/command"
)

// isPaged reports whether any replica stores pages of a string.
func (w *town) isPaged(key string) bool {
	name := []byte(key)
	return slices.ContainsFunc(w.nodes[0].KeyInfo(object.KeyRef{Name: name}, command.Slot(name)), func(r cluster.KeyReport) bool { return r.Elements > 0 })
}

func TestChangeOfPagedStringSendsLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 4, 3)
		_, c := w.dialFor("{c}")
		c.want("OK", "CONSISTENCY", "WRITE", "ALL")
		c.want("OK", "SET", "{c}", strings.Repeat("a", 50000))
		c.want(":50001", "APPEND", "{c}", "b")
		var sent atomic.Int64
		w.lose.Store(new(func(_, _ object.NodeID, m peerwire.Message) bool {
			sent.Add(int64(len(peerwire.AppendFrame(nil, m))))
			return false
		}))
		c.want("[:98]", "BITFIELD", "{c}", "INCRBY", "u8", "0", "1")
		if bytes := sent.Load(); bytes >= 16<<10 || !w.isPaged("{c}") {
			t.Errorf("the string is not paged: %d bytes were sent", bytes)
		}
		c.want(":50002", "APPEND", "{c}", "c")
		c.want(`"abc"`, "GETRANGE", "{c}", "-3", "-1")
	})
}

// A Bloom filter in a bitmap sets bits at any offset that Redis takes, and often in a script.
func TestBitmapIsLongerThanAnArgument(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		runVirtual(t, strconv.Itoa(nodes), func(t *testing.T) {
			r := newTown(t, nodes, nodes, func(o *Options) { o.Settings.MaxBulk = 64 << 20 }).servers[0]
			c := r.dialForward()
			const last = "4294967295"
			c.want("OK", "SELECT", "1")
			c.want(":0", "EVAL", "return redis.call('SETBIT', KEYS[1], ARGV[1], 1)", "1", "k", last)
			c.want("[:0]", "BITFIELD", "k", "SET", "u1", "3000000000", "1")
			c.want(":1", "GETBIT", "k", last)
			c.want(":536870912", "STRLEN", "k")
			c.want("-ERR bit offset is not an integer or out of range", "SETBIT", "k", "4294967296", "1")
		})
	}
}

// A replica that has only the last of two appends must neither show zeros for the first, nor store them.
func TestPagedStringOnAStaleReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		stale := object.NodeID(w.replicas("{c}")[2])
		c, _ := w.dialFor("{c}")
		at := w.servers[stale-1].dialForward()
		at.want("OK", "CONSISTENCY", "ONE")
		x, y := strings.Repeat("x", 20<<10), strings.Repeat("y", 3000)
		for i, run := range []way{plainly, inMulti, inScript} {
			key := "{c}" + strconv.Itoa(i)
			c.do("AT", "ALL", "SETRANGE", key, "0", x)
			w.lose.Store(new(func(_, to object.NodeID, m peerwire.Message) bool {
				write, ok := m.(*peerwire.Write)
				return to == stale && (!ok || write.Reason == peerwire.ReasonClient) && rowsIn(m) > 3
			}))
			c.do("APPEND", key, y)
			c.do("APPEND", key, "z")
			got := run(at, []string{"GETRANGE", key, "21000", "21002"}, []string{"GET", key})
			if got[0].Str != "yyy" || got[1].Str != x+y+"z" {
				t.Errorf("way %d: GETRANGE returns %q, and GET %d bytes with %d zeros", i, got[0].Str, len(got[1].Str), strings.Count(got[1].Str, "\x00"))
			}
			w.lose.Store(nil)
		}
	})
}

// Without a majority, a read at ONE is served unless it could show zeros that the string never had.
func TestPagedStringOnTheLastReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		c, text := w.servers[0].dialForward(), strings.Repeat("x", 20<<10)
		c.do("AT", "ALL", "SET", "{c}log", text)
		c.do("AT", "ALL", "APPEND", "{c}log", "y")
		c.do("AT", "ALL", "SETBIT", "{c}sparse", "900000", "1")
		w.kill(1, 2)
		w.kill(2, 3)
		c.want("OK", "CONSISTENCY", "ONE")
		for i, run := range []way{plainly, inMulti} {
			got := run(c, []string{"GETRANGE", "{c}log", "-2", "-1"}, []string{"GET", "{c}log"}, []string{"EXISTS", "{c}sparse"})
			if got[0].Str != "xy" || got[1].Str != text+"y" || got[2].Int != 1 {
				t.Errorf("way %d: %.80s, %.80s, %s", i, show(got[0]), show(got[1]), show(got[2]))
			}
		}
		c.want(`"xy"`, "EVAL_RO", "return redis.call('GETRANGE', KEYS[1], -2, -1)", "1", "{c}log")
		c.want(":1", "GETBIT", "{c}sparse", "900000")
		c.want(":1", "BITCOUNT", "{c}sparse")
		c.want(":900000", "BITPOS", "{c}sparse", "1")
		c.want(":112501", "STRLEN", "{c}sparse")
		if got := c.do("GET", "{c}sparse"); !strings.HasPrefix(got.Str, "UNAVAILABLE") {
			t.Errorf("GET of a string with gaps: %.80s", show(got))
		}
	})
}

func TestWritesBelowQuorumMakeNoPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		c, _ := w.dialFor("{c}")
		for _, level := range []string{"ONE", "ANY", "QUORUM/SLOPPY"} {
			c.want("OK", "CONSISTENCY", "WRITE", level)
			for i, run := range []way{plainly, inMulti, inScript} {
				run(c, []string{"SETRANGE", "{c}", "40000", "x"})
				if w.isPaged("{c}") {
					t.Fatalf("way %d at %s has made pages", i, level)
				}
			}
		}
	})
}

// As in Redis, zeros count towards maxmemory.
func TestPagedStringCountsWithItsLength(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTown(t, 1, 1).servers[0].dialForward()
		for _, line := range []string{
			"SETRANGE k 199999 x", "SETBIT k 5 1", "SETRANGE k 3000000 x", "APPEND k y", "SET k v", "SETRANGE k 50000 x", "DEL k", "SETBIT k 800000 1",
		} {
			c.do(strings.Fields(line)...)
			if length, used := c.do("STRLEN", "k").Int, c.do("MEMORY", "USAGE", "k").Int; used < length || used > length+2048 {
				t.Errorf("after %s, %d bytes count as %d", line, length, used)
			}
		}
	})
}

// dialNewRedis starts a redis-server and returns its client.
func dialNewRedis(t *testing.T) *client {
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
	eventually(t, "redis-server listens", func() bool { conn, err = net.Dial("unix", socket); return err == nil })
	t.Cleanup(func() { _ = conn.Close() })
	return &client{t: t, conn: conn}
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

// RONDO_PAGES_ROUNDS sets a longer run.
func TestLargeStringsAgainstRedis(t *testing.T) {
	rounds, err := strconv.Atoi(os.Getenv("RONDO_PAGES_ROUNDS"))
	if err != nil {
		rounds = testseed.Size(120, 40)
	}
	redis, seed := dialNewRedis(t), testseed.First()
	synctest.Test(t, func(t *testing.T) {
		redis.t = t
		for _, nodes := range []struct{ all, replicas int }{{1, 1}, {4, 3}} {
			w, r := newTown(t, nodes.all, nodes.replicas), rand.New(rand.NewPCG(seed, 3))
			redis.do("FLUSHALL")
			var clients []*client
			for _, s := range w.servers {
				clients = append(clients, s.dialForward())
			}
			// One replica misses many writes, so that reads have to merge its pages with those of others.
			late, lossy := object.NodeID(w.replicas("{c}")[nodes.replicas-1]), new(atomic.Bool)
			w.lose.Store(new(func(_, to object.NodeID, m peerwire.Message) bool {
				return rowsIn(m) > 0 && to == late && lossy.Load()
			}))
			for round := range rounds {
				lossy.Store(r.IntN(3) == 0)
				commands := make([][]string, 1+r.IntN(5))
				for i := range commands {
					commands[i] = largeStringCommand(r)
				}
				how := r.IntN(3)
				run := []way{plainly, inMulti, inScript}[how]
				want, got := run(redis, commands...), run(clients[r.IntN(len(clients))], commands...)
				for i := range want {
					if show(want[i]) != show(got[i]) {
						t.Fatalf("seed %d, %d nodes, round %d, way %d: command %d of %.40q\nredis %.99s\nrondo %.99s", seed, nodes.all, round, how, i, commands, show(want[i]), show(got[i]))
					}
				}
			}
		}
	})
}

func TestOwnCommandsOnAPagedString(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		c := w.servers[0].dialForward()
		for _, size := range []int{20 << 10, 600 << 10} { // few pages, and a long collection
			value := strings.Repeat("x", size)
			c.do("SET", "{c}k", value[1:])
			c.do("APPEND", "{c}k", "x")
			c.want(`"raw"`, "OBJECT", "ENCODING", "{c}k")
			c.want(":1", "DBSIZE")
			if got := c.do("GETCTX", "{c}k").Elems[1].Elems; len(got) != 1 || got[0].Str != value {
				t.Errorf("GETCTX has %d values, or another value", len(got))
			}
			c.want(":1", "COPY", "{c}k", "cart:{c}")
			c.do("SETBIT", "cart:{c}", "0", "1")
			if got := c.do("GETCTX", "cart:{c}").Elems[1].Elems; len(got) != 1 || got[0].Str != "\xf8"+value[1:] {
				t.Errorf("the key with siblings has %d values, or another value", len(got))
			}
			c.want(":0", "DELEX", "{c}k", "IFEQ", "")
			c.want(":1", "DELEX", "{c}k", "IFEQ", value)
			c.want(":1", "DEL", "cart:{c}")
		}
	})
}

func TestConcurrentChangesOfAPagedString(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newBusyTown(t, 3, 3)
		w.servers[0].dialForward().do("SETRANGE", "k", "16000", "\x00")
		var all sync.WaitGroup
		for i := range 6 {
			c := w.servers[i%3].dialForward()
			all.Go(func() {
				for j := range 30 {
					c.do("APPEND", "k", strings.Repeat("\x01", 300))
					c.do("SETBIT", "k", strconv.Itoa(600*j+i), "1")
				}
			})
		}
		all.Wait()
		c := w.servers[1].dialForward()
		c.want(":70001", "STRLEN", "k")
		c.want(":54180", "BITCOUNT", "k")
	})
}

// A small change reads few rows and sends few bytes, whatever the length of the string.
func TestSmallChangeOfALargeStringSendsLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		c, _ := w.dialFor("{c}")
		c.want("OK", "CONSISTENCY", "WRITE", "ALL")
		c.do("SET", "{c}", strings.Repeat("x", 2<<20))
		c.do("APPEND", "{c}", "x")
		var sent atomic.Int64
		w.lose.Store(new(func(_, _ object.NodeID, m peerwire.Message) bool {
			sent.Add(int64(len(peerwire.AppendFrame(nil, m))))
			return false
		}))
		for i, run := range []way{plainly, inMulti, inScript} {
			for _, line := range []string{
				"SETBIT {c} 8#000 1", "APPEND {c} #", "SETRANGE {c} 70000 #", "BITFIELD {c} INCRBY u8 900000 1", "GETBIT {c} 5", "STRLEN {c}",
				"GETRANGE {c} -9000 -8990", "BITCOUNT {c} 5000 5100", "BITPOS {c} 1", "BITPOS {c} 0 70000", "EXPIRE {c} 9000", "SET {c} v NX",
			} {
				rows, bytes := w.rowsRead.Load(), sent.Load()
				run(c, strings.Fields(strings.ReplaceAll(line, "#", strconv.Itoa(i))))
				if rows, bytes = w.rowsRead.Load()-rows, sent.Load()-bytes; rows > 100 || bytes > 16<<10 {
					t.Errorf("way %d: %s reads %d rows and sends %d bytes", i, line, rows, bytes)
				}
			}
		}
	})
}
