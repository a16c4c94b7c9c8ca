package server

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/evict"
	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

const largeStringLen = 100_000

func largeString(letter string) string { return strings.Repeat(letter, largeStringLen) }

// stringTown is a virtual cluster that counts how often a large string is read, written and sent.
type stringTown struct {
	*town
	clients   []*client
	bytesSent atomic.Int64
	skipped   atomic.Uint64 // the node that gets no Write; 0: none
}

func onStringTown(t *testing.T, nodes int, test func(*testing.T, *stringTown)) {
	t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			w := newSettledTown(t, nodes, nodes)
			s := &stringTown{town: w}
			for node := range nodes {
				s.clients = append(s.clients, w.dial(node))
			}
			w.lose.Store(new(func(_, to object.NodeID, m peerwire.Message) bool {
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

func (s *stringTown) copies(work func()) stringCopies {
	synctest.Wait()
	read, written, sent := s.bytesRead.Load(), s.bytesWritten.Load(), s.bytesSent.Load()
	work()
	synctest.Wait()
	return stringCopies{(s.bytesRead.Load() - read) / largeStringLen, (s.bytesWritten.Load() - written) / largeStringLen, (s.bytesSent.Load() - sent) / largeStringLen}
}

// stringWays run a command, and return its reply. The keys {k}near and far make transactions of one slot and of two slots.
func stringWays() map[string]func(*client, []string) resp.Value {
	multi := func(other string) func(*client, []string) resp.Value {
		return func(c *client, words []string) resp.Value {
			c.want("OK", "MULTI")
			c.want("QUEUED", "GET", other)
			c.want("QUEUED", words...)
			return c.do("EXEC").Elems[1]
		}
	}
	script := func(other string) func(*client, []string) resp.Value {
		return func(c *client, words []string) resp.Value {
			return c.do(append([]string{"EVAL", "redis.call('INCR', KEYS[2]) return redis.call(unpack(ARGV))", "2", "k", other}, words...)...)
		}
	}
	return map[string]func(*client, []string) resp.Value{
		"alone": func(c *client, words []string) resp.Value { return c.do(words...) },
		"in a pipeline": func(c *client, words []string) resp.Value {
			c.send(append(encode("EXPIRE", "k", "1000"), encode(words...)...))
			c.next(":1")
			reply, err := c.read()
			if err != nil {
				c.t.Fatal(err)
			}
			return reply
		},
		"in MULTI": multi("{k}near"), "in MULTI of two slots": multi("far"), "in a script": script("{k}near"), "in a script of two slots": script("far"),
	}
}

func wantString(c *client, want string, words ...string) {
	c.t.Helper()
	if got := c.do(words...); got.Str != want {
		c.t.Errorf("%v: %.40s of %d bytes, want %.10q of %d bytes", words, show(got), len(got.Str), want, len(want))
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
		onStringTown(t, nodes, func(t *testing.T, s *stringTown) {
			for j, way := range slices.Sorted(maps.Keys(stringWays())) {
				run := stringWays()[way]
				for i, tc := range commands {
					if thinnedOut(i, j) {
						continue
					}
					c, reply := s.clients[i%nodes], ""
					c.want("OK", "SET", "k", value, "EX", "1000")
					got := s.copies(func() { reply = show(run(c, strings.Fields(tc.line))) })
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
		onStringTown(t, nodes, func(t *testing.T, s *stringTown) {
			homes, _ := s.replicasOf("k")
			c := s.clients[homes[0]]
			c.want("OK", "SET", "k", largeString("a"))
			c.want("OK", "SET", "{k}kept", largeString("a"))
			if got := s.copies(func() { wantString(c, largeString("a"), "GETEX", "k", "EX", "1") }); got.written+got.sent != 0 {
				t.Errorf("GETEX: copies %+v", got)
			}
			got := s.copies(func() {
				c.want("OK", "WATCH", "k")
				<-time.After(2 * time.Second)
				c.want(":1", "DBSIZE")
				c.want(`["0" ["{k}kept"]]`, "SCAN", "0", "COUNT", "100000")
				for _, n := range s.nodes {
					n.Evictor().SetLimit(evict.Limit{Policy: "allkeys-lru", Bytes: largeStringLen / 2})
				}
				<-time.After(5 * time.Second)
				c.want(":0", "DBSIZE")
			})
			if got != (stringCopies{}) {
				t.Errorf("WATCH, the sweep, SCAN and eviction: copies %+v", got)
			}
		})
	}
}

func TestReplicasThatMissWritesOfLargeStrings(t *testing.T) {
	t.Parallel()
	onStringTown(t, 3, func(t *testing.T, s *stringTown) {
		homes, _ := s.replicasOf("k")
		primary, stale := s.clients[homes[0]], s.clients[homes[2]]
		missed := func(reply string, words ...string) {
			synctest.Wait()
			s.skipped.Store(uint64(homes[2] + 1))
			primary.want(reply, words...)
			synctest.Wait()
			s.skipped.Store(0)
		}
		primary.want("OK", "SET", "k", largeString("a"))
		missed(":1", "EXPIRE", "k", "500")
		if got := s.copies(func() { stale.want(":500", "TTL", "k") }); got != (stringCopies{}) {
			t.Errorf("the repair of an expiry: copies %+v", got)
		}

		missed("OK", "SET", "k", largeString("b"))
		primary.want(":1", "EXPIRE", "k", "600")
		synctest.Wait()
		wantString(stale, largeString("a"), "AT", "ONE", "GET", "k") // stale, but neither empty nor missing
		wantString(stale, largeString("b"), "GET", "k")

		// An ack at ALL stands for the string too, although only a quorum was read.
		primary.want("OK", "CONSISTENCY", "WRITE", "ALL")
		for way, run := range stringWays() {
			value := largeString("c") + way
			missed("OK", "AT", "QUORUM", "SET", "k", value)
			run(primary, []string{"EXPIRE", "k", "700"})
			wantString(stale, value, "AT", "ONE", "GET", "k")
		}
	})
}

func TestStringsStayWholeUntilLevel5IsRecorded(t *testing.T) {
	t.Parallel()
	onStringTown(t, 3, func(t *testing.T, s *stringTown) {
		c := s.clients[0]
		s.unrecorded.Store(true)
		c.want("OK", "SET", "k", largeString("a"))
		for i, want := range []stringCopies{{written: 3}, {written: 3}, {}} {
			if got := s.copies(func() { c.want(":1", "EXPIRE", "k", "500") }); got.written != want.written || got.sent != want.sent {
				t.Errorf("EXPIRE %d: copies %+v, want %+v", i, got, want)
			}
			s.unrecorded.Store(false)
		}
		wantString(c, largeString("a"), "GET", "k")
	})
}

func TestScriptFetchesLargeStringsTogether(t *testing.T) {
	t.Parallel()
	onStringTown(t, 3, func(t *testing.T, s *stringTown) {
		const keys = 20
		homes, _ := s.replicasOf("k")
		c := s.clients[homes[1]]
		words := []string{"EVAL", "local n = 0 for _, k in ipairs(KEYS) do n = n + #(redis.call('GET', k) or '') end return n", fmt.Sprint(keys + 1), "far"}
		for i := range keys {
			words = append(words, fmt.Sprint("{k}", i))
			c.want("OK", "SET", words[len(words)-1], largeString("a"))
		}
		before := s.sent[peerwire.KindForward].Load()
		c.want(fmt.Sprint(":", keys*largeStringLen), words...)
		if n := s.sent[peerwire.KindForward].Load() - before; n > keys/2 {
			t.Errorf("%d forwarded steps for %d strings of one slot", n, keys)
		}
	})
}
