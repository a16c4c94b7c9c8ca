package server

import (
	"bytes"
	"context"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/testseed"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/conn"
)

// cutRig is a rig with low limits.
func cutRig(t *testing.T) *rig {
	return newRig(t, func(o *Options) {
		o.Settings.MaxBulk = 1 << 20
		o.Settings.QueryBufferLimit = 2 << 20
	})
}

// shortenTimeouts gives clients little time to read a reply and to send a command.
func (r *rig) shortenTimeouts() {
	r.configure(func(s *Settings) { s.WriteTimeout, s.CommandTimeout = 300*time.Millisecond, 300*time.Millisecond })
}

func TestClientThatNeverReads(t *testing.T) {
	r := cutRig(t)
	other := r.dialCluster()
	other.want("OK", "SET", "big", strings.Repeat("x", 1<<20))
	r.shortenTimeouts()
	c := r.dialCluster()
	_ = c.conn.(*net.TCPConn).SetReadBuffer(4096)
	b := bytes.Repeat(encode("GET", "big"), testseed.Size(500, 40))
	go func() { _, _ = c.conn.Write(b) }()
	eventually(t, "the client that never reads is cut", func() bool { return r.srv.Conns().Counters.Closed[conn.Unread].Load() == 1 })
	eventually(t, "its connection is gone", func() bool { return r.srv.Sessions().Count() == 1 })
	other.want("PONG", "PING")
}

// A client that reads slowly, but reads, is not disconnected.
func TestClientThatReadsSlowly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := cutRig(t)
		r.shortenTimeouts()
		c := r.dialCluster()
		narrow(c.conn)
		c.want("OK", "SET", "big", strings.Repeat("x", 1<<20))
		c.send(bytes.Repeat(encode("GET", "big"), 8))
		total, buf := 0, make([]byte, 32<<10)
		want := 8 * (len("$1048576\r\n\r\n") + 1<<20)
		for total < want {
			n, err := c.conn.Read(buf)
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
	r := cutRig(t)
	c := r.dialCluster()
	_, _ = c.conn.Write([]byte("*100\r\n"))
	arg := encode(strings.Repeat("y", 1<<20))[4:]
	for range 100 {
		if _, err := c.conn.Write(arg); err != nil {
			break
		}
	}
	c.wantEnd()
	if n := r.srv.Conns().Counters.Closed[conn.QueryLimit].Load(); n != 1 {
		t.Errorf("%d connections cut for their query buffer, want 1", n)
	}
}

func TestByteASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := cutRig(t)
		r.shortenTimeouts()
		stuck, slow, idle := r.dialCluster(), r.dialCluster(), r.dialCluster()
		stuck.send([]byte("*2\r\n$3\r\nGE"))
		var sending sync.WaitGroup
		defer sending.Wait()
		sending.Go(func() {
			for _, b := range encode("GET", strings.Repeat("k", 200)) {
				if _, err := slow.conn.Write([]byte{b}); err != nil {
					return
				}
				time.Sleep(20 * time.Millisecond) // simulates a slow client; it orders nothing
			}
		})
		stuck.wantEnd()
		slow.wantEnd()
		if n := r.srv.Conns().Counters.Closed[conn.SlowCommand].Load(); n != 2 {
			t.Errorf("%d connections cut as slow, want 2", n)
		}
		// A connection may stay idle for ever between commands, also after an empty line.
		idle.send([]byte("\r\n*0\r\n"))
		time.Sleep(400 * time.Millisecond) // longer than the command timeout
		idle.want("PONG", "PING")
	})
}

func TestIdleTimeout(t *testing.T) {
	r := newRig(t)
	c := r.dialCluster()
	c.want("PONG", "PING")
	r.configure(func(s *Settings) { s.IdleTimeout = 100 * time.Millisecond }) // the connection waits without a deadline
	c.wantEnd()
	if n := r.srv.Conns().Counters.Closed[conn.Idle].Load(); n != 1 {
		t.Errorf("%d connections cut as idle, want 1", n)
	}
}

func TestMaxClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, func(o *Options) { o.Settings.MaxClients = 2 })
		a, b := r.dialCluster(), r.dialForward()
		a.want("PONG", "PING")
		b.want("PONG", "PING")
		c := r.dialCluster()
		c.next("-ERR max number of clients reached")
		c.wantEnd()
		_ = a.conn.Close()
		eventually(t, "the closed connection makes room", func() bool { return r.srv.Sessions().Count() == 1 })
		r.dialCluster().want("PONG", "PING")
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
		r := newRig(t, func(o *Options) { o.Cluster = strangerListener{o.Cluster} })
		c := r.dialCluster()
		c.next("-" + string(resp.ErrProtected))
		c.wantEnd()
		r.dialForward().want("OK", "ACL", "SETUSER", "default", ">x")
		c = r.dialCluster()
		c.want("OK", "AUTH", "x")
		c.want("OK", "ACL", "SETUSER", "default", "nopass")
		r.configure(func(s *Settings) { s.ProtectedMode = false })
		r.dialCluster().want("PONG", "PING")
	})
}

func TestHTTPOnClientPort(t *testing.T) {
	r := newRig(t)
	c := r.dialCluster()
	c.send([]byte("POST / HTTP/1.1\r\nHost: x\r\n\r\nSET a b\r\n"))
	c.wantEnd()
	r.dialCluster().want("nil", "GET", "a")
}

func TestInlineOverTCP(t *testing.T) {
	c := newRig(t).dialCluster()
	c.send([]byte("SET k 'a b'\r\nGET k\r\n\r\nPING\n"))
	c.next("OK")
	c.next(`"a b"`)
	c.next("PONG")
	c.send([]byte("GET k\r\nGET \"k\r\nGET k\r\n"))
	c.next(`"a b"`)
	c.next("-ERR Protocol error: unbalanced quotes in request")
	c.wantEnd()
}

func TestLargeValues(t *testing.T) {
	c := newRig(t).dialCluster()
	for _, n := range []int{3000, 4090, 4096, 5000, 16384, 65535, 65536, 300000, 3 << 20} {
		v := strings.Repeat("ab", n/2)
		c.send(append(append(encode("SET", "k", v), encode("GET", "k")...), encode("MGET", "k", "k")...))
		c.next("OK")
		for range 2 {
			got, err := c.read()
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
	r := newRig(t)
	busy, idle, half := r.dialCluster(), r.dialCluster(), r.dialCluster()
	half.send([]byte("*2\r\n$3\r\n"))
	idle.want("PONG", "PING")
	busy.want("OK", "CLIENT", "PAUSE", "60000", "WRITE")
	before, _ := r.srv.Sessions().NetBytes()
	// The pause holds these commands back until the server closes, so they are in flight by then.
	held := append(encode("SET", "k", "w"), encode("GET", "k")...)
	busy.send(held)
	eventually(t, "the command is in flight", func() bool {
		in, _ := r.srv.Sessions().NetBytes()
		return in >= before+int64(len(held))
	})
	ctx, cancel := context.WithTimeout(context.Background(), hangLimit)
	defer cancel()
	if err := r.srv.Shutdown(ctx); err != nil {
		t.Fatal(err)
	}
	busy.next("OK")
	busy.next(`"w"`)
	busy.wantEnd()
	idle.wantEnd()
	half.wantEnd()
	if _, err := net.DialTimeout("tcp", r.cluster, time.Second); err == nil {
		t.Error("the listener is still open")
	}
}

func TestShutdownCutsOffWhatTakesTooLong(t *testing.T) {
	r := newRig(t)
	c := r.dialCluster()
	big := strings.Repeat("x", 8<<20)
	c.want("OK", "SET", "big", big)
	_ = c.conn.(*net.TCPConn).SetReadBuffer(4096)
	before, _ := r.srv.Sessions().NetBytes()
	c.send(bytes.Repeat(encode("GET", "big"), 20))
	eventually(t, "the batch is in flight", func() bool { in, _ := r.srv.Sessions().NetBytes(); return in > before })
	ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
	defer cancel()
	if err := r.srv.Shutdown(ctx); err == nil {
		t.Error("Shutdown told nothing of the connection that it cut off")
	}
}

func TestShutdownCommand(t *testing.T) {
	asked := make(chan struct{})
	c := newRig(t, func(o *Options) { o.OnShutdown = func() { close(asked) } }).dialCluster()
	c.want("-ERR syntax error", "SHUTDOWN", "SAVE", "NOSAVE")
	c.want("-ERR No shutdown in progress.", "SHUTDOWN", "ABORT")
	c.send(encode("SHUTDOWN", "NOSAVE"))
	<-asked
}

// panicKeyspace panics on demand.
type panicKeyspace struct{ Keyspace }

func (panicKeyspace) Keys(keyspace.Scope, uint8, func([]byte) bool) error   { panic("keys") }
func (panicKeyspace) SlotKeys(object.Slot, int) (names [][]byte, err error) { panic("slot") }

func TestPanicCostsOneConnection(t *testing.T) {
	r := newRig(t, func(o *Options) { o.Keys = panicKeyspace{o.Keys} })
	c, d := r.dialCluster(), r.dialCluster()
	d.want("PONG", "PING")
	c.send(append(append(encode("SET", "k", "v"), encode("KEYS", "*")...), encode("GET", "k")...))
	c.next("OK")
	c.next("-ERR internal error")
	c.wantEnd()
	d.want(`"v"`, "GET", "k")
	if n := r.srv.InfoSources().Totals.Panics.Load(); n != 1 {
		t.Errorf("%d panics counted, want 1", n)
	}
}

func TestAdminPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ln := listen(t)
		r := newRig(t, func(o *Options) { o.Admin = ln })
		c := r.dialCluster()
		for i := range 20 {
			c.want("OK", "SET", "k"+strconv.Itoa(i), "v")
		}
		c.want(`"v"`, "GET", "k1")
		c.want("nil", "GET", "none")
		for path, want := range map[string][]string{
			"/healthz": {"ok"},
			"/readyz":  {"ready"},
			"/metrics": {`rondo_commands_total{command="set"} 20`, `rondo_command_latency_seconds_count{family="string"} 22`,
				"rondo_connected_clients 1", "rondo_keyspace_hits_total 1", "rondo_keyspace_misses_total 1",
				`rondo_connections_cut_total{limit="idle"} 0`},
			"/debug/pprof/cmdline": {"server.test"},
		} {
			body := fetch(t, "http://"+ln.Addr().String()+path)
			for _, w := range want {
				if !strings.Contains(body, w) {
					t.Errorf("%s lacks %q:\n%s", path, w, body)
				}
			}
		}
	})
}

func TestReplyOverOutputLimit(t *testing.T) {
	r := newRig(t, func(o *Options) { o.Settings.OutputBufferLimit = 1 << 20 })
	c := r.dialCluster()
	c.want("OK", "SET", "k", strings.Repeat("x", 300<<10))
	if v := c.do("MGET", "k", "k", "k"); len(v.Elems) != 3 || len(v.Elems[2].Str) != 300<<10 {
		t.Errorf("a reply within the limit: %d elements", len(v.Elems))
	}
	c.send(append(encode("PING"), encode("MGET", "k", "k", "k", "k")...))
	c.next("PONG")
	c.wantEnd()
	if n := r.srv.Conns().Counters.Closed[conn.OutputLimit].Load(); n != 1 {
		t.Errorf("%d connections cut at the output limit, want 1", n)
	}
}
