package server_test

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/test/servertest"
)

// serveAndOverwrite serves one batch. If its input may be used again, it overwrites the arguments as the next batch would.
func serveAndOverwrite(s *server.Session, batch string) (reused bool) {
	var cmds [][][]byte
	text := []byte(batch)
	for line := range bytes.SplitSeq(text, []byte(";")) {
		cmds = append(cmds, bytes.Fields(line))
	}
	reused = s.ServeNow(cmds) == conn.Recycle
	if reused {
		clear(text)
	}
	return reused
}

func TestInputIsReusedOnlyIfNothingKeepsIt(t *testing.T) {
	r := servertest.NewServer(t, func(o *server.Options) { o.Settings.SlowlogSlowerThan = 0 })
	c, subscriber := r.DialForward(), r.DialForward()
	r.Configure(func(s *server.Settings) { s.KeyEvents = "E$" })
	subscriber.Do("SUBSCRIBE", "__keyevent@0__:append")
	s := r.Srv.NewSession(server.PlainMode)
	for _, step := range []struct {
		batch  string
		reused bool
	}{
		{"SET first one;SET second two EX 100;APPEND first more;INCR n;GET first;DEL n", true},
		{"WATCH first;GET first", false},
		{"MULTI", false},
		{"SET queued three", false},
		{"EXEC;GET first", false},
		{"HSET h f v", false},
		{"EXPIRE first 100", true},
	} {
		if got := serveAndOverwrite(s, step.batch); got != step.reused {
			t.Errorf("%s: input reused: %v", step.batch, got)
		}
	}
	for key, want := range map[string]string{"first": "onemore", "second": "two", "queued": "three"} {
		if got := c.Do("GET", key).Str; got != want {
			t.Errorf("%s is %q, want %q", key, got, want)
		}
	}
	if event, err := subscriber.Read(); err != nil || !strings.Contains(servertest.Show(event), "first") {
		t.Errorf("event %s, %v", servertest.Show(event), err)
	}
	if log := servertest.Show(c.Do("SLOWLOG", "GET", "100")); !strings.Contains(log, "more") {
		t.Errorf("the slow log has lost an argument: %s", log)
	}
}

// A write is answered before the last replica has it, and may become a hint later.
func TestInputIsNotReusedOnARing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for i, r := range servertest.NewCluster(t, 3, 3).Servers {
			if serveAndOverwrite(r.Srv.NewSession(server.PlainMode), "SET k v") {
				t.Errorf("node %d reuses the input", i)
			}
		}
	})
}

// BenchmarkLoopback measures a client and the server in one process, with one connection over loopback.
// BenchmarkRedconPing in package conn is the baseline.
func BenchmarkLoopback(b *testing.B) {
	value := strings.Repeat("x", 100)
	for _, depth := range []int{1, 16} {
		for _, c := range []struct {
			name  string
			bytes func(i int) []byte
			reply int
		}{
			{"PING", func(int) []byte { return servertest.Encode("PING") }, len("+PONG\r\n")},
			{"SET", func(i int) []byte { return servertest.Encode("SET", "key:"+strconv.Itoa(i%1000), value) }, len("+OK\r\n")},
			{"GET", func(i int) []byte { return servertest.Encode("GET", "key:"+strconv.Itoa(i%1000)) }, len("$100\r\n\r\n") + 100},
		} {
			b.Run(fmt.Sprintf("%s/%d", c.name, depth), func(b *testing.B) {
				r := servertest.NewServer(b)
				fill := r.DialCluster()
				for i := range 1000 {
					fill.Want("OK", "SET", "key:"+strconv.Itoa(i), value)
				}
				roundTrips(b, r.ClusterAddr, depth, c.bytes, c.reply)
			})
		}
	}
}

func roundTrips(b *testing.B, addr string, depth int, request func(i int) []byte, reply int) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	var batches [][]byte
	for i := range 64 {
		var one bytes.Buffer
		for j := range depth {
			one.Write(request(i*depth + j))
		}
		batches = append(batches, one.Bytes())
	}
	in := make([]byte, reply*depth)
	b.ReportAllocs()
	b.ResetTimer()
	for i := 0; i < b.N; i += depth {
		if _, err := conn.Write(batches[i/depth%len(batches)]); err != nil {
			b.Fatal(err)
		}
		if _, err := io.ReadFull(conn, in); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkBatch measures a session without the network: 16 commands that were parsed already.
func BenchmarkBatch(b *testing.B) {
	for _, c := range []struct {
		name  string
		words []string
	}{
		{"PING", []string{"PING"}},
		{"GET", []string{"GET", "key"}},
		{"SET", []string{"SET", "key", strings.Repeat("x", 100)}},
	} {
		b.Run(c.name, func(b *testing.B) {
			r := servertest.NewServer(b)
			s := r.Srv.NewSession(server.ClusterMode)
			var cmds [][][]byte
			for range 16 {
				var args [][]byte
				for _, w := range c.words {
					args = append(args, []byte(w))
				}
				cmds = append(cmds, args)
			}
			b.ReportAllocs()
			b.ResetTimer()
			for i := 0; i < b.N; i += 16 {
				s.ServeNow(cmds)
			}
		})
	}
}
