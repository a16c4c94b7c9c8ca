package server

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/server/internal/quota"
)

func memoryRig(t *testing.T, total, ceiling int64) *rig {
	return newRig(t, func(o *Options) { o.Settings.ClientMemory = ClientMemoryLimits{Total: total, Ceiling: ceiling} })
}

func (r *rig) wantClientMemory(what string, ok func(quota.Usage) bool) {
	r.t.Helper()
	eventually(r.t, what, func() bool { return ok(r.srv.ClientMemory().Usage()) })
}

func (r *rig) wantNoClientMemory() {
	r.t.Helper()
	r.wantClientMemory("clients hold nothing", func(u quota.Usage) bool { return u.Bytes == 0 && u.Waiting == 0 })
}

// slowReader returns a client whose socket takes little.
func (r *rig) slowReader() *client {
	// The server cannot see that a connection in memory has no further commands, and would move its replies to a backlog.
	set := r.srv.Settings()
	r.srv.Conns().SetLimits(conn.Limits{MaxBulk: set.MaxBulk, QueryBuffer: set.QueryBufferLimit, OutputBuffer: 1})
	c := r.dialForward()
	c.want("PONG", "PING")
	_ = c.conn.(bufferedConn).SetReadBuffer(64 << 10)
	for _, s := range r.srv.Sessions().All() {
		_ = s.Conn().Conn.(bufferedConn).SetWriteBuffer(64 << 10)
	}
	return c
}

// Each command is larger than the limit, and all are under way at once.
func TestLargeRequestsWaitInTheirSockets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := memoryRig(t, 128<<10, 1<<20)
		request := encode("SET", "k", strings.Repeat("v", 200<<10))
		var clients []*client
		for range 12 {
			c := r.dialForward()
			c.send(request[:40<<10])
			clients = append(clients, c)
		}
		r.wantClientMemory("clients wait", func(u quota.Usage) bool { return u.Waiting >= 8 })
		r.dialForward().want("OK", "SET", "small", "v")
		for _, c := range clients {
			go func() { _, _ = c.conn.Write(request[40<<10:]) }() // a failure shows in the reply
		}
		for _, c := range clients {
			c.next("OK")
		}
		r.wantNoClientMemory()
	})
}

func TestLargeRepliesWaitForSlowReaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 1 << 20
		r := memoryRig(t, size, size*2)
		other := r.dialForward()
		other.want("OK", "SET", "big", strings.Repeat("v", size))
		other.want("nil", "GET", "small")
		var readers []*client
		for i := range 5 {
			readers = append(readers, r.slowReader())
			readers[i].send(encode("GET", "big"))
			r.wantClientMemory("the command has run or waits", func(u quota.Usage) bool {
				return u.Bytes == int64(min(i+1, 2))*size && u.Waiting == max(i-1, 0)
			})
		}
		other.want("nil", "GET", "small")
		if list := other.do("CLIENT", "LIST").Str; strings.Count(list, " omem=1048576 ") != 2 {
			t.Errorf("two clients have unread replies:\n%s", list)
		}
		exempt := r.dialForward()
		exempt.want("OK", "CLIENT", "NO-EVICT", "ON")
		exempt.send(encode("GET", "big"))
		for i, c := range append([]*client{exempt}, readers...) {
			if v, err := c.read(); len(v.Str) != size {
				t.Fatalf("client %d got %d bytes: %v", i, len(v.Str), err)
			}
		}
		r.wantNoClientMemory()
	})
}

func TestClientsAboveTheCeilingAreEvicted(t *testing.T) {
	value := strings.Repeat("v", 100<<10)
	for name, request := range map[string][]byte{
		"command":     encode("ECHO", strings.Repeat(value, 4)),
		"transaction": bytes.Join([][]byte{encode("MULTI"), bytes.Repeat(encode("ECHO", value), 4), encode("EXEC")}, nil),
	} {
		runVirtual(t, name, func(t *testing.T) {
			r := memoryRig(t, 256<<10, 256<<10)
			exempt := r.dialForward()
			exempt.want("OK", "CLIENT", "NO-EVICT", "ON")
			exempt.send(request)
			for reply := ""; len(reply) < 4*len(value); {
				v, err := exempt.read()
				if err != nil {
					t.Fatal(err)
				}
				for reply = v.Str; len(v.Elems) > 0; v.Elems = v.Elems[1:] {
					reply += v.Elems[0].Str
				}
			}
			_, _ = r.dialForward().conn.Write(request) // the server may close first
			eventually(t, "the client is evicted", func() bool { return strings.Contains(exempt.do("INFO", "stats").Str, "evicted_clients:1\r") })
			r.wantNoClientMemory()
		})
	}
}

func TestQueuedCommandsAndMessagesAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := memoryRig(t, 2<<20, 2<<20)
		c, value := r.dialForward(), strings.Repeat("v", 512<<10)
		c.want("OK", "MULTI")
		c.want("QUEUED", "ECHO", value)
		r.wantClientMemory("the queue is counted", func(u quota.Usage) bool { return u.Bytes == 512<<10 })
		c.want("OK", "DISCARD")
		r.wantNoClientMemory()

		for range 8 {
			r.slowReader().want(`["subscribe" "all" :1]`, "SUBSCRIBE", "all")
		}
		c.do("PUBLISH", "all", value)
		r.wantClientMemory("a message counts once", func(u quota.Usage) bool { return u.Bytes == 512<<10 })

		r.slowReader().want(`["subscribe" "one" :1]`, "SUBSCRIBE", "one")
		for range 4 {
			c.do("PUBLISH", "one", value)
		}
		eventually(t, "the largest subscriber is evicted", func() bool { return r.srv.Conns().Counters.ClosedBy(conn.Evicted).Load() == 1 })
		c.want(":8", "PUBLISH", "all", "x")
	})
}

func TestBurstOfUnknownRepliesReservesMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := memoryRig(t, 8<<20, 8<<20)
		var clients int64
		expected := func(words ...string) int64 {
			clients++
			return r.srv.ExpectedReply(clients, words...)
		}
		if first := expected("GET", "a"); first != 0 {
			t.Errorf("the first read reserves %d bytes", first)
		}
		if read, write := expected("GET", "a"), expected("INCR", "a"); read != 1<<20 || write != 0 {
			t.Errorf("the second read reserves %d bytes, and a write %d", read, write)
		}
		c := r.dialForward()
		c.do("GET", "a")
		c.do("MGET", "a", "b")
		if get, mget := expected("GET", "a"), expected("MGET", "a", "b"); get != 0 || mget != 2*UnknownValue {
			t.Errorf("on a new connection, GET reserves %d bytes, and MGET %d", get, mget)
		}
	})
}

func TestReplyForecast(t *testing.T) {
	var f replyForecast
	f.learn(1 << 20)
	f.learn(600 << 10)
	if f.Load() != 1<<20 {
		t.Errorf("after similar replies: %d", f.Load())
	}
	for range 40 {
		f.learn(5)
	}
	if f.Load() != 0 {
		t.Errorf("after small replies: %d", f.Load())
	}
}

// The stalled readers are exempt from eviction, so the memory stays full.
func TestSmallReadsPassStalledReaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 1 << 20
		limit := func(o *Options) { o.Settings.ClientMemory = ClientMemoryLimits{Total: size, Ceiling: 2 * size} }
		for _, r := range []*rig{newRig(t, limit), newTown(t, 2, 1, limit).servers[0]} {
			pooled := r.dialForward()
			pooled.want("OK", "MSET", "big", strings.Repeat("v", size), "a", "1", "b", "2")
			pooled.do("GET", "big")
			r.wantNoClientMemory()
			for i := range 4 {
				c := r.slowReader()
				s := r.sessionOf(c)
				c.send(encode("GET", "big"))
				r.wantClientMemory("the command has run or waits", func(u quota.Usage) bool {
					return u.Bytes == int64(min(i+1, 2))*size && u.Waiting == max(i-1, 0)
				})
				s.ExemptFromMemoryLimits()
			}
			r.dialForward().want(`"1"`, "GET", "a")
			r.dialForward().want(`["1" "2"]`, "MGET", "a", "b")
			pooled.want(`"2"`, "GET", "b")
			if u := r.srv.ClientMemory().Usage(); u.Waiting == 0 {
				t.Errorf("the small reads have waited for all large reads: %+v", u)
			}
		}
	})
}
