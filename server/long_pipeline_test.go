package server

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/conn"
)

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

func narrowPorts(o *Options) {
	o.Cluster, o.Forward = narrowListener{o.Cluster}, narrowListener{o.Forward}
}

// echoes returns a pipeline of so many kilobytes, and its replies, which all differ.
func echoes(n int) (pipeline, replies []byte) {
	for i := range n {
		word := strconv.Itoa(i) + strings.Repeat("e", 1000)
		pipeline, replies = append(pipeline, encode("ECHO", word)...), resp.BulkString(word).AppendTo(replies, 2)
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
	r := newRig(t, narrowPorts, func(o *Options) { o.Socket = socket })
	secure := newRig(t, narrowPorts, func(o *Options) { o.TLS = &conn.TLSOptions{Config: &tls.Config{Certificates: []tls.Certificate{cert}}} })
	local, err := net.Dial("unix", socket.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = local.Close() }()
	_ = local.SetDeadline(time.Now().Add(time.Minute))

	const fields = 5000
	other, streamed, subscriber := r.dialForward(), r.dialForward(), r.dialForward()
	hset := []string{"HSET", "long"}
	for i := range fields {
		hset = append(hset, strconv.Itoa(i), strings.Repeat("v", 200))
	}
	other.do(hset...)
	streamed.send(encode("HGETALL", "long"))
	subscriber.do("HELLO", "3")
	subscriber.do("SUBSCRIBE", "news")
	other.want(":1", "PUBLISH", "news", strings.Repeat("m", 1<<20))
	if _, err := io.ReadFull(subscriber.conn, make([]byte, len(">3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n"))); err != nil {
		t.Fatal(err)
	}

	encrypted, optional := secure.dialTLS(t, secure.forward, a), secure.dialCluster()
	encrypted.want("PONG", "PING") // the server waits only some seconds for the first bytes
	optional.want("PONG", "PING")
	pipeline, replies := echoes(1500)
	for name, c := range map[string]*client{
		"cluster port": r.dialCluster(), "forwarding port": r.dialForward(), "Unix socket": {t: t, conn: local},
		"TLS": encrypted, "optional TLS": optional,
		"behind a streamed reply": streamed, "behind a message": subscriber,
	} {
		narrow(c.conn)
		c.send(slices.Concat(pipeline, encode("QUIT")))
		if c == streamed || c == subscriber {
			if v, err := c.read(); len(v.Elems) != 2*fields && len(v.Str) != 1<<20 {
				t.Fatalf("%s: the first reply is wrong: %v", name, err)
			}
		}
		rest, err := io.ReadAll(c.conn)
		if got := slices.Concat(c.buf, rest); err != nil || !bytes.Equal(got, slices.Concat(replies, []byte("+OK\r\n"))) {
			t.Errorf("%s: got %d of %d bytes: %v", name, len(got), len(replies), err)
		}
	}
	r.wantNoClientMemory()
}

func TestLongPipelineIsClosedAtALimit(t *testing.T) {
	t.Parallel()
	pipeline, _ := echoes(4000)
	for cause, limit := range map[conn.Cause]func(*Options){
		conn.OutputLimit: func(o *Options) { o.Settings.OutputBufferLimit = 1 << 20 },
		conn.Evicted:     func(o *Options) { o.Settings.ClientMemory = ClientMemoryLimits{Total: 256 << 10, Ceiling: 1 << 20} },
	} {
		test := func(t *testing.T) {
			r := newRig(t, narrowPorts, limit)
			c := r.dialForward()
			narrow(c.conn)
			_, err := c.conn.Write(pipeline)
			if closed := r.srv.Conns().Counters.ClosedBy(cause).Load(); err == nil || os.IsTimeout(err) || closed != 1 {
				t.Errorf("%d connections were closed at the limit: %v", closed, err)
			}
			r.wantNoClientMemory()
		}
		runVirtual(t, fmt.Sprint(int(cause), " in memory"), test)
		t.Run(fmt.Sprint(int(cause), " on sockets"), func(t *testing.T) {
			if testing.Short() {
				t.Skip("waits for up to 15 seconds")
			}
			t.Parallel()
			test(t)
		})
	}
}
