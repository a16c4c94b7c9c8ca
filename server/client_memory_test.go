package server_test

import (
	"bytes"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/server/quota"
	"github.com/rondokv/rondo/test/servertest"
)

func memoryServer(t *testing.T, total, ceiling int64) *servertest.Server {
	return servertest.NewServer(t, func(o *server.Options) {
		o.Settings.ClientMemory = server.ClientMemoryLimits{Total: total, Ceiling: ceiling}
	})
}

func wantClientMemory(r *servertest.Server, what string, ok func(quota.Usage) bool) {
	r.T.Helper()
	servertest.Eventually(r.T, what, func() bool { return ok(r.Srv.ClientMemory().Usage()) })
}

func wantNoClientMemory(r *servertest.Server) {
	r.T.Helper()
	wantClientMemory(r, "clients hold nothing", func(u quota.Usage) bool { return u.Bytes == 0 && u.Waiting == 0 })
}

// slowReader returns a client whose socket takes little.
func slowReader(r *servertest.Server) *servertest.Client {
	// The server cannot see that a connection in memory has no further commands, and would move its replies to a backlog.
	set := r.Srv.Settings()
	r.Srv.Conns().SetLimits(conn.Limits{MaxBulk: set.MaxBulk, QueryBuffer: set.QueryBufferLimit, OutputBuffer: 1})
	c := r.DialForward()
	c.Want("PONG", "PING")
	_ = c.Conn.(bufferedConn).SetReadBuffer(64 << 10)
	for _, s := range r.Srv.Sessions().All() {
		_ = s.Conn().Conn.(bufferedConn).SetWriteBuffer(64 << 10)
	}
	return c
}

// Each command is larger than the limit, and all are under way at once.
func TestLargeRequestsWaitInTheirSockets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := memoryServer(t, 128<<10, 1<<20)
		request := servertest.Encode("SET", "k", strings.Repeat("v", 200<<10))
		var clients []*servertest.Client
		for range 12 {
			c := r.DialForward()
			c.Send(request[:40<<10])
			clients = append(clients, c)
		}
		wantClientMemory(r, "clients wait", func(u quota.Usage) bool { return u.Waiting >= 8 })
		r.DialForward().Want("OK", "SET", "small", "v")
		for _, c := range clients {
			go func() { _, _ = c.Conn.Write(request[40<<10:]) }() // a failure shows in the reply
		}
		for _, c := range clients {
			c.Next("OK")
		}
		wantNoClientMemory(r)
	})
}

func TestLargeRepliesWaitForSlowReaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 1 << 20
		r := memoryServer(t, size, size*2)
		other := r.DialForward()
		other.Want("OK", "SET", "big", strings.Repeat("v", size))
		other.Want("nil", "GET", "small")
		var readers []*servertest.Client
		for i := range 5 {
			readers = append(readers, slowReader(r))
			readers[i].Send(servertest.Encode("GET", "big"))
			wantClientMemory(r, "the command has run or waits", func(u quota.Usage) bool {
				return u.Bytes == int64(min(i+1, 2))*size && u.Waiting == max(i-1, 0)
			})
		}
		other.Want("nil", "GET", "small")
		if list := other.Do("CLIENT", "LIST").Str; strings.Count(list, " omem=1048576 ") != 2 {
			t.Errorf("two clients have unread replies:\n%s", list)
		}
		exempt := r.DialForward()
		exempt.Want("OK", "CLIENT", "NO-EVICT", "ON")
		exempt.Send(servertest.Encode("GET", "big"))
		for i, c := range append([]*servertest.Client{exempt}, readers...) {
			if v, err := c.Read(); len(v.Str) != size {
				t.Fatalf("client %d got %d bytes: %v", i, len(v.Str), err)
			}
		}
		wantNoClientMemory(r)
	})
}

func TestClientsAboveTheCeilingAreEvicted(t *testing.T) {
	value := strings.Repeat("v", 100<<10)
	for name, request := range map[string][]byte{
		"command":     servertest.Encode("ECHO", strings.Repeat(value, 4)),
		"transaction": bytes.Join([][]byte{servertest.Encode("MULTI"), bytes.Repeat(servertest.Encode("ECHO", value), 4), servertest.Encode("EXEC")}, nil),
	} {
		servertest.RunVirtual(t, name, func(t *testing.T) {
			r := memoryServer(t, 256<<10, 256<<10)
			exempt := r.DialForward()
			exempt.Want("OK", "CLIENT", "NO-EVICT", "ON")
			exempt.Send(request)
			for reply := ""; len(reply) < 4*len(value); {
				v, err := exempt.Read()
				if err != nil {
					t.Fatal(err)
				}
				for reply = v.Str; len(v.Elems) > 0; v.Elems = v.Elems[1:] {
					reply += v.Elems[0].Str
				}
			}
			_, _ = r.DialForward().Conn.Write(request) // the server may close first
			servertest.Eventually(t, "the client is evicted", func() bool { return strings.Contains(exempt.Do("INFO", "stats").Str, "evicted_clients:1\r") })
			wantNoClientMemory(r)
		})
	}
}

func TestQueuedCommandsAndMessagesAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := memoryServer(t, 2<<20, 2<<20)
		c, value := r.DialForward(), strings.Repeat("v", 512<<10)
		c.Want("OK", "MULTI")
		c.Want("QUEUED", "ECHO", value)
		wantClientMemory(r, "the queue is counted", func(u quota.Usage) bool { return u.Bytes == 512<<10 })
		c.Want("OK", "DISCARD")
		wantNoClientMemory(r)

		for range 8 {
			slowReader(r).Want(`["subscribe" "all" :1]`, "SUBSCRIBE", "all")
		}
		c.Do("PUBLISH", "all", value)
		wantClientMemory(r, "a message counts once", func(u quota.Usage) bool { return u.Bytes == 512<<10 })

		slowReader(r).Want(`["subscribe" "one" :1]`, "SUBSCRIBE", "one")
		for range 4 {
			c.Do("PUBLISH", "one", value)
		}
		servertest.Eventually(t, "the largest subscriber is evicted", func() bool { return r.Srv.Conns().Counters.ClosedBy(conn.Evicted).Load() == 1 })
		c.Want(":8", "PUBLISH", "all", "x")
	})
}

func TestBurstOfUnknownRepliesReservesMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := memoryServer(t, 8<<20, 8<<20)
		var clients int64
		expected := func(words ...string) int64 {
			clients++
			return r.Srv.ExpectedReply(clients, words...)
		}
		if first := expected("GET", "a"); first != 0 {
			t.Errorf("the first read reserves %d bytes", first)
		}
		if read, write := expected("GET", "a"), expected("INCR", "a"); read != 1<<20 || write != 0 {
			t.Errorf("the second read reserves %d bytes, and a write %d", read, write)
		}
		c := r.DialForward()
		c.Do("GET", "a")
		c.Do("MGET", "a", "b")
		if get, mget := expected("GET", "a"), expected("MGET", "a", "b"); get != 0 || mget != 2*server.UnknownValue {
			t.Errorf("on a new connection, GET reserves %d bytes, and MGET %d", get, mget)
		}
	})
}

// The stalled readers are exempt from eviction, so the memory stays full.
func TestSmallReadsPassStalledReaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 1 << 20
		limit := func(o *server.Options) {
			o.Settings.ClientMemory = server.ClientMemoryLimits{Total: size, Ceiling: 2 * size}
		}
		for _, r := range []*servertest.Server{servertest.NewServer(t, limit), servertest.NewCluster(t, 2, 1, limit).Servers[0]} {
			pooled := r.DialForward()
			pooled.Want("OK", "MSET", "big", strings.Repeat("v", size), "a", "1", "b", "2")
			pooled.Do("GET", "big")
			wantNoClientMemory(r)
			for i := range 4 {
				c := slowReader(r)
				s := sessionOf(r, c)
				c.Send(servertest.Encode("GET", "big"))
				wantClientMemory(r, "the command has run or waits", func(u quota.Usage) bool {
					return u.Bytes == int64(min(i+1, 2))*size && u.Waiting == max(i-1, 0)
				})
				s.ExemptFromMemoryLimits()
			}
			r.DialForward().Want(`"1"`, "GET", "a")
			r.DialForward().Want(`["1" "2"]`, "MGET", "a", "b")
			pooled.Want(`"2"`, "GET", "b")
			if u := r.Srv.ClientMemory().Usage(); u.Waiting == 0 {
				t.Errorf("the small reads have waited for all large reads: %+v", u)
			}
		}
	})
}

// The memory that the server holds for a client is shown for that client.
func TestClientMemory(t *testing.T) {
	r := servertest.NewServer(t)
	c, busy := r.DialForward(), r.DialForward()
	s := sessionOf(r, busy)
	if m := s.Memory(); m.Query != 0 || m.Room != conn.ReadBufferSize || m.Multi != 0 || m.Output != 0 || m.FD < 3 || m.Total < conn.ReadBufferSize {
		t.Errorf("at rest: %+v", m)
	}
	long := strings.Repeat("v", 100_000)
	whole := servertest.Encode("SET", "k", long)
	busy.Send(whole[:len(whole)-1])
	servertest.Eventually(t, "the unfinished command is shown", func() bool { return c.Info("client_recent_max_input_buffer") == strconv.Itoa(len(whole)-1) })
	busy.Send(whole[len(whole)-1:])
	busy.Next("OK")
	if m := s.Memory(); m.Query != 0 || m.Room != conn.ReadBufferSize {
		t.Errorf("once it was served: %+v", m)
	}
	busy.Want("OK", "MULTI")
	busy.Want("QUEUED", "SET", "k", long)
	if m := s.Memory(); m.Multi < 100_000 {
		t.Errorf("in MULTI: %+v", m)
	}
	busy.Want("OK", "DISCARD")
	for range 100 {
		busy.Send(servertest.Encode("GET", "k"))
	}
	busy.Send([]byte(strings.Repeat("GET k\r\n", 1000)))
	servertest.Eventually(t, "the reply that waits is shown", func() bool { m := s.Memory(); return m.Output >= 100_000 && m.Writing })
}

// bufferedConn is a TCP connection, or a connection in memory.
type bufferedConn interface {
	SetReadBuffer(bytes int) error
	SetWriteBuffer(bytes int) error
}
