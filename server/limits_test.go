package server_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/test/servertest"
)

// limitedServer is a server with low limits.
func limitedServer(t *testing.T) *servertest.Server {
	return servertest.NewServer(t, func(o *server.Options) {
		o.Settings.MaxBulk = 1 << 20
		o.Settings.QueryBufferLimit = 2 << 20
	})
}

// shortenTimeouts gives clients little time to read a reply and to send a command.
func shortenTimeouts(r *servertest.Server) {
	r.Configure(func(s *server.Settings) {
		s.WriteTimeout, s.CommandTimeout = 300*time.Millisecond, 300*time.Millisecond
	})
}

// Only the limits of size close a client that does not read.
func TestClientThatPausesLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count = 7
		r := servertest.NewServer(t, narrowPorts)
		shortenTimeouts(r)
		other := r.DialCluster()
		reader, subscriber := r.DialCluster(), r.DialCluster()
		for _, c := range []net.Conn{reader.Conn, subscriber.Conn} {
			narrow(c)
			_ = c.SetDeadline(time.Now().Add(time.Hour))
		}
		value := strings.Repeat("x", 1<<20)
		subscriber.Do("SUBSCRIBE", "news")
		for range count {
			other.Do("RPUSH", "jobs", value)
			other.Want(":1", "PUBLISH", "news", value)
		}
		reader.Send(bytes.Repeat(servertest.Encode("LPOP", "jobs"), count))
		time.Sleep(5 * time.Minute)
		for i := range count {
			reply, replyErr := reader.Read()
			message, messageErr := subscriber.Read()
			if replyErr != nil || messageErr != nil {
				t.Fatalf("after %d values: %v, %v", i, replyErr, messageErr)
			}
			if reply.Str != value || message.Elems[2].Str != value {
				t.Fatalf("value %d has changed", i)
			}
		}
	})
}

// A client that reads slowly, but reads, is not disconnected.
func TestClientThatReadsSlowly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := limitedServer(t)
		shortenTimeouts(r)
		c := r.DialCluster()
		narrow(c.Conn)
		c.Want("OK", "SET", "big", strings.Repeat("x", 1<<20))
		c.Send(bytes.Repeat(servertest.Encode("GET", "big"), 8))
		total, buf := 0, make([]byte, 32<<10)
		want := 8 * (len("$1048576\r\n\r\n") + 1<<20)
		for total < want {
			n, err := c.Conn.Read(buf)
			if err != nil {
				t.Fatalf("cut after %d of %d bytes: %v", total, want, err)
			}
			if total += n; total%(1<<20) < n {
				time.Sleep(100 * time.Millisecond) // simulates a slow client; it orders nothing
			}
		}
	})
}

func TestUnfinishedCommandTooLong(t *testing.T) {
	r := limitedServer(t)
	c := r.DialCluster()
	_, _ = c.Conn.Write([]byte("*100\r\n"))
	arg := servertest.Encode(strings.Repeat("y", 1<<20))[4:]
	for range 100 {
		if _, err := c.Conn.Write(arg); err != nil {
			t.Fatalf("the client cannot finish its command, and so never reads the refusal: %v", err)
		}
	}
	if said, _ := io.ReadAll(c.Conn); !strings.HasPrefix(string(said), "-ERR the command is larger than client-query-buffer-limit") {
		t.Errorf("the reply is %q", said)
	}
	if n := r.Srv.Conns().Counters.Closed[conn.QueryLimit].Load(); n != 1 {
		t.Errorf("%d connections cut for their query buffer, want 1", n)
	}
}

func TestRefusalReachesAClientThatIsStillSending(t *testing.T) {
	value := strings.Repeat("y", 1<<19)
	for want, stream := range map[string][]byte{
		"-ERR Protocol error: invalid bulk length": []byte("*2\r\n$4\r\nECHO\r\n$999999999\r\n" + strings.Repeat(value, 64)),
		"-ERR the transaction is larger than":      append(servertest.Encode("MULTI"), strings.Repeat(string(servertest.Encode("SET", "k", value)), 128)...),
	} {
		c := limitedServer(t).DialCluster()
		_, sendErr := c.Conn.Write(stream)
		said, readErr := io.ReadAll(c.Conn)
		if sendErr != nil || readErr != nil || !strings.Contains(string(said), want) {
			t.Errorf("want %q, got %q; send: %v; read: %v", want, said, sendErr, readErr)
		}
	}
}

func TestCommandOfMoreThanAMillionArguments(t *testing.T) {
	words := []string{"PFADD", "visitors"}
	for len(words) <= 1<<20 {
		words = append(words, "v")
	}
	c := servertest.NewServer(t).DialForward()
	c.Want(":1", words...)
	c.Want(":1", "PFCOUNT", "visitors")
}

func TestByteASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := limitedServer(t)
		shortenTimeouts(r)
		stuck, slow, idle := r.DialCluster(), r.DialCluster(), r.DialCluster()
		stuck.Send([]byte("*2\r\n$3\r\nGE"))
		var sending sync.WaitGroup
		defer sending.Wait()
		sending.Go(func() {
			for _, b := range servertest.Encode("GET", strings.Repeat("k", 200)) {
				if _, err := slow.Conn.Write([]byte{b}); err != nil {
					return
				}
				time.Sleep(20 * time.Millisecond) // simulates a slow client; it orders nothing
			}
		})
		stuck.WantEnd()
		slow.WantEnd()
		if n := r.Srv.Conns().Counters.Closed[conn.SlowCommand].Load(); n != 2 {
			t.Errorf("%d connections cut as slow, want 2", n)
		}
		// A connection may stay idle for ever between commands, also after an empty line.
		idle.Send([]byte("\r\n*0\r\n"))
		time.Sleep(400 * time.Millisecond) // longer than the command timeout
		idle.Want("PONG", "PING")
	})
}

func TestIdleTimeout(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialCluster()
	c.Want("PONG", "PING")
	r.Configure(func(s *server.Settings) { s.IdleTimeout = 100 * time.Millisecond }) // the connection waits without a deadline
	c.WantEnd()
	if n := r.Srv.Conns().Counters.Closed[conn.Idle].Load(); n != 1 {
		t.Errorf("%d connections cut as idle, want 1", n)
	}
}

func TestMaxClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t, func(o *server.Options) { o.Settings.MaxClients = 2 })
		a, b := r.DialCluster(), r.DialForward()
		a.Want("PONG", "PING")
		b.Want("PONG", "PING")
		c := r.DialCluster()
		c.Next("-ERR max number of clients reached")
		c.WantEnd()
		_ = a.Conn.Close()
		servertest.Eventually(t, "the closed connection makes room", func() bool { return r.Srv.Sessions().Count() == 1 })
		r.DialCluster().Want("PONG", "PING")
	})
}

// strangerListener accepts connections that seem to come from another machine.
type strangerListener struct{ net.Listener }

type strangerConn struct{ net.Conn }

func (strangerConn) RemoteAddr() net.Addr {
	return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 7), Port: 1234}
}

func (l strangerListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return strangerConn{c}, nil
}

func TestProtectedMode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t, func(o *server.Options) { o.Cluster = strangerListener{o.Cluster} })
		c := r.DialCluster()
		c.Next("-" + string(resp.ErrProtected))
		c.WantEnd()
		r.DialForward().Want("OK", "ACL", "SETUSER", "default", ">x")
		c = r.DialCluster()
		c.Want("OK", "AUTH", "x")
		c.Want("OK", "ACL", "SETUSER", "default", "nopass")
		r.Configure(func(s *server.Settings) { s.ProtectedMode = false })
		r.DialCluster().Want("PONG", "PING")
	})
}

func TestHTTPOnClientPort(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialCluster()
	c.Send([]byte("POST / HTTP/1.1\r\nHost: x\r\n\r\nSET a b\r\n"))
	c.WantEnd()
	r.DialCluster().Want("nil", "GET", "a")
}

func TestInlineOverTCP(t *testing.T) {
	c := servertest.NewServer(t).DialCluster()
	c.Send([]byte("SET k 'a b'\r\nGET k\r\n\r\nPING\n"))
	c.Next("OK")
	c.Next(`"a b"`)
	c.Next("PONG")
	c.Send([]byte("GET k\r\nGET \"k\r\nGET k\r\n"))
	c.Next(`"a b"`)
	c.Next("-ERR Protocol error: unbalanced quotes in request")
	c.WantEnd()
}

func TestLargeValues(t *testing.T) {
	c := servertest.NewServer(t).DialCluster()
	for _, n := range []int{3000, 4090, 4096, 5000, 16384, 65535, 65536, 300000, 3 << 20} {
		v := strings.Repeat("ab", n/2)
		c.Send(append(append(servertest.Encode("SET", "k", v), servertest.Encode("GET", "k")...), servertest.Encode("MGET", "k", "k")...))
		c.Next("OK")
		for range 2 {
			got, err := c.Read()
			if err != nil {
				t.Fatal(err)
			}
			for _, e := range got.Elems {
				if e.Str != v {
					t.Errorf("%d bytes: wrong element", n)
				}
			}
			if got.Elems == nil && got.Str != v {
				t.Errorf("%d bytes: wrong value of %d", n, len(got.Str))
			}
		}
	}
}

func TestShutdownAnswersWhatWasRead(t *testing.T) {
	r := servertest.NewServer(t)
	busy, idle, half := r.DialCluster(), r.DialCluster(), r.DialCluster()
	half.Send([]byte("*2\r\n$3\r\n"))
	idle.Want("PONG", "PING")
	busy.Want("OK", "CLIENT", "PAUSE", "60000", "WRITE")
	before, _ := r.Srv.Sessions().NetBytes()
	// The pause holds these commands back until the server closes, so they are in flight by then.
	held := append(servertest.Encode("SET", "k", "w"), servertest.Encode("GET", "k")...)
	busy.Send(held)
	servertest.Eventually(t, "the command is in flight", func() bool {
		in, _ := r.Srv.Sessions().NetBytes()
		return in >= before+int64(len(held))
	})
	ctx, cancel := context.WithTimeout(context.Background(), servertest.HangLimit)
	defer cancel()
	if err := r.Srv.Shutdown(ctx); err != nil {
		t.Fatal(err)
	}
	busy.Next("OK")
	busy.Next(`"w"`)
	busy.WantEnd()
	idle.WantEnd()
	half.WantEnd()
	if _, err := net.DialTimeout("tcp", r.ClusterAddr, time.Second); err == nil {
		t.Error("the listener is still open")
	}
}

func TestShutdownCutsOffWhatTakesTooLong(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialCluster()
	big := strings.Repeat("x", 8<<20)
	c.Want("OK", "SET", "big", big)
	_ = c.Conn.(*net.TCPConn).SetReadBuffer(4096)
	before, _ := r.Srv.Sessions().NetBytes()
	c.Send(bytes.Repeat(servertest.Encode("GET", "big"), 20))
	servertest.Eventually(t, "the batch is in flight", func() bool { in, _ := r.Srv.Sessions().NetBytes(); return in > before })
	ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
	defer cancel()
	if err := r.Srv.Shutdown(ctx); err == nil {
		t.Error("Shutdown told nothing of the connection that it cut off")
	}
}

func TestShutdownCommand(t *testing.T) {
	asked := make(chan struct{})
	c := servertest.NewServer(t, func(o *server.Options) { o.OnShutdown = func() { close(asked) } }).DialCluster()
	c.Want("-ERR syntax error", "SHUTDOWN", "SAVE", "NOSAVE")
	c.Want("-ERR No shutdown in progress.", "SHUTDOWN", "ABORT")
	c.Send(servertest.Encode("SHUTDOWN", "NOSAVE"))
	<-asked
}

// panicKeyspace panics on demand.
type panicKeyspace struct{ server.Keyspace }

func (panicKeyspace) At(quorum.Choice, keyspace.Client) keyspace.Reader { panic("keys") }

func TestPanicCostsOneConnection(t *testing.T) {
	r := servertest.NewServer(t, func(o *server.Options) { o.Keys = panicKeyspace{o.Keys} })
	c, d := r.DialCluster(), r.DialCluster()
	d.Want("PONG", "PING")
	c.Send(append(append(servertest.Encode("SET", "k", "v"), servertest.Encode("KEYS", "*")...), servertest.Encode("GET", "k")...))
	c.Next("OK")
	c.Next("-ERR internal error")
	c.WantEnd()
	d.Want(`"v"`, "GET", "k")
	if n := r.Srv.InfoSources().Totals.Panics.Load(); n != 1 {
		t.Errorf("%d panics counted, want 1", n)
	}
}

func TestAdminPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ln := servertest.Listen(t)
		r := servertest.NewServer(t, func(o *server.Options) { o.Admin = ln })
		c := r.DialCluster()
		for i := range 20 {
			c.Want("OK", "SET", "k"+strconv.Itoa(i), "v")
		}
		c.Want(`"v"`, "GET", "k1")
		c.Want("nil", "GET", "none")
		for path, want := range map[string][]string{
			"/healthz": {"ok"},
			"/readyz":  {"ready"},
			"/metrics": {`rondo_commands_total{command="set"} 20`, `rondo_command_latency_seconds_count{family="string"} 22`,
				"rondo_connected_clients 1", "rondo_keyspace_hits_total 1", "rondo_keyspace_misses_total 1",
				`rondo_connections_cut_total{limit="idle"} 0`},
			"/debug/pprof/cmdline": {"server.test"},
		} {
			body := servertest.FetchPage(t, "http://"+ln.Addr().String()+path)
			for _, w := range want {
				if !strings.Contains(body, w) {
					t.Errorf("%s lacks %q:\n%s", path, w, body)
				}
			}
		}
	})
}

func TestReplyOverOutputLimit(t *testing.T) {
	r := servertest.NewServer(t, func(o *server.Options) { o.Settings.OutputBufferLimit = 1 << 20 })
	c := r.DialCluster()
	c.Want("OK", "SET", "k", strings.Repeat("x", 300<<10))
	if v := c.Do("MGET", "k", "k", "k"); len(v.Elems) != 3 || len(v.Elems[2].Str) != 300<<10 {
		t.Errorf("a reply within the limit: %d elements", len(v.Elems))
	}
	c.Send(append(servertest.Encode("PING"), servertest.Encode("MGET", "k", "k", "k", "k")...))
	c.Next("PONG")
	c.WantEnd()
	if n := r.Srv.Conns().Counters.Closed[conn.OutputLimit].Load(); n != 1 {
		t.Errorf("%d connections cut at the output limit, want 1", n)
	}
}

// narrowListener accepts connections with small socket buffers, so that a pipeline of one megabyte is long.
type narrowListener struct{ net.Listener }

func (l narrowListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	narrow(c)
	return c, err
}

func narrow(c net.Conn) {
	switch c := c.(type) {
	case *tls.Conn:
		narrow(c.NetConn())
	case bufferedConn:
		_, _ = c.SetReadBuffer(64<<10), c.SetWriteBuffer(64<<10)
	}
}

func narrowPorts(o *server.Options) {
	o.Cluster, o.Forward = narrowListener{o.Cluster}, narrowListener{o.Forward}
}

// echoes returns a pipeline of so many kilobytes, and its replies, which all differ.
func echoes(n int) (pipeline, replies []byte) {
	for i := range n {
		word := strconv.Itoa(i) + strings.Repeat("e", 1000)
		pipeline, replies = append(pipeline, servertest.Encode("ECHO", word)...), resp.BulkString(word).AppendTo(replies, 2)
	}
	return pipeline, replies
}

// The client reads only after it has sent everything. QUIT must not drop the replies that are still queued.
func TestLongPipelineIsAnswered(t *testing.T) {
	t.Parallel()
	a := newAuthority(t)
	cert, _ := a.sign("node", false)
	socket, err := net.Listen("unix", filepath.Join(t.TempDir(), "s"))
	if err != nil {
		t.Fatal(err)
	}
	r := servertest.NewServer(t, narrowPorts, func(o *server.Options) { o.Socket = socket })
	secure := servertest.NewServer(t, narrowPorts, func(o *server.Options) {
		o.TLS = &conn.TLSOptions{Config: &tls.Config{Certificates: []tls.Certificate{cert}}}
	})
	local, err := net.Dial("unix", socket.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = local.Close() }()
	_ = local.SetDeadline(time.Now().Add(time.Minute))

	const fields = 5000
	other, streamed, subscriber := r.DialForward(), r.DialForward(), r.DialForward()
	hset := []string{"HSET", "long"}
	for i := range fields {
		hset = append(hset, strconv.Itoa(i), strings.Repeat("v", 200))
	}
	other.Do(hset...)
	streamed.Send(servertest.Encode("HGETALL", "long"))
	subscriber.Do("HELLO", "3")
	subscriber.Do("SUBSCRIBE", "news")
	other.Want(":1", "PUBLISH", "news", strings.Repeat("m", 1<<20))
	if _, err := io.ReadFull(subscriber.Conn, make([]byte, len(">3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n"))); err != nil {
		t.Fatal(err)
	}

	encrypted, optional := dialTLS(secure, t, secure.ForwardAddr, a), secure.DialCluster()
	encrypted.Want("PONG", "PING") // the server waits only some seconds for the first bytes
	optional.Want("PONG", "PING")
	pipeline, replies := echoes(1500)
	for name, c := range map[string]*servertest.Client{
		"cluster port": r.DialCluster(), "forwarding port": r.DialForward(), "Unix socket": {T: t, Conn: local},
		"TLS": encrypted, "optional TLS": optional,
		"behind a streamed reply": streamed, "behind a message": subscriber,
	} {
		narrow(c.Conn)
		c.Send(slices.Concat(pipeline, servertest.Encode("QUIT")))
		if c == streamed || c == subscriber {
			if v, err := c.Read(); len(v.Elems) != 2*fields && len(v.Str) != 1<<20 {
				t.Fatalf("%s: the first reply is wrong: %v", name, err)
			}
		}
		rest, err := io.ReadAll(c.Conn)
		if got := slices.Concat(c.Buf, rest); err != nil || !bytes.Equal(got, slices.Concat(replies, []byte("+OK\r\n"))) {
			t.Errorf("%s: got %d of %d bytes: %v", name, len(got), len(replies), err)
		}
	}
	wantNoClientMemory(r)
}

func TestLongPipelineIsClosedAtALimit(t *testing.T) {
	t.Parallel()
	pipeline, _ := echoes(4000)
	for cause, limit := range map[conn.Cause]func(*server.Options){
		conn.OutputLimit: func(o *server.Options) { o.Settings.OutputBufferLimit = 1 << 20 },
		conn.Evicted: func(o *server.Options) {
			o.Settings.ClientMemory = server.ClientMemoryLimits{Total: 256 << 10, Ceiling: 1 << 20}
		},
	} {
		test := func(t *testing.T) {
			r := servertest.NewServer(t, narrowPorts, limit)
			c := r.DialForward()
			narrow(c.Conn)
			_, err := c.Conn.Write(pipeline)
			if closed := r.Srv.Conns().Counters.ClosedBy(cause).Load(); err == nil || os.IsTimeout(err) || closed != 1 {
				t.Errorf("%d connections were closed at the limit: %v", closed, err)
			}
			wantNoClientMemory(r)
		}
		servertest.RunVirtual(t, fmt.Sprint(int(cause), " in memory"), test)
		t.Run(fmt.Sprint(int(cause), " on sockets"), func(t *testing.T) {
			if testing.Short() {
				t.Skip("waits for up to 15 seconds")
			}
			t.Parallel()
			test(t)
		})
	}
}
