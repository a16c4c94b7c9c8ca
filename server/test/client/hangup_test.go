package client_test

import (
	"io"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
)

// A client that sends its commands and closes its side at once gets its replies, and the connection ends. This must hold even if
// commands and end arrive together, which the poller reports only once.
func TestEndRightBehindCommands(t *testing.T) {
	r := servertest.NewServer(t)
	var all []*servertest.Client
	for range 200 {
		c := r.DialCluster()
		c.Send(servertest.Encode("PING"))
		if err := c.Conn.(*net.TCPConn).CloseWrite(); err != nil {
			t.Fatal(err)
		}
		all = append(all, c)
	}
	for _, c := range all {
		c.Next("PONG")
		c.WantEnd()
	}
	servertest.Eventually(t, "the connections are gone", func() bool { return len(r.Clients()) == 0 })
}

// However the bytes of commands arrive, and whatever is in the socket when the server looks, every command is answered: the
// reader must not wait before it has read all bytes.
func TestNoCommandIsSleptOver(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialCluster()
	value := strings.Repeat("v", 5000) // longer than the buffer of a first read
	stream := append(append(servertest.Encode("SET", "k", value), servertest.Encode("GET", "k")...), servertest.Encode("PING")...)
	for cut := 1; cut < len(stream); cut += 1 + cut/7 {
		c.Send(stream[:cut])
		c.Send(stream[cut:])
		c.Next("OK")
		c.Next(`"` + value + `"`)
		c.Next("PONG")
	}
	whole := servertest.Encode("SET", "k", strings.Repeat("v", 4096-len("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$4062\r\n\r\n")))
	if len(whole) != 4096 {
		t.Fatalf("%d bytes, want those of a first read", len(whole))
	}
	for range 20 {
		c.Send(whole)
		c.Next("OK")
	}
}

// starvedListener has no file descriptor for the first client.
type starvedListener struct {
	net.Listener
	accepts atomic.Int32
}

func (l *starvedListener) Accept() (net.Conn, error) {
	if l.accepts.Add(1) == 1 {
		return nil, &net.OpError{Op: "accept", Err: syscall.EMFILE}
	}
	return l.Listener.Accept()
}

// SetDeadline does nothing, so that the second attempt waits for the test's client, however long the client takes.
func (l *starvedListener) SetDeadline(time.Time) error { return nil }

// TestClientWithoutDescriptor: a client for which no file descriptor is left is told so, and the next one is served.
func TestClientWithoutDescriptor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t, func(o *server.Options) { o.Cluster = &starvedListener{Listener: o.Cluster} })
		got, err := io.ReadAll(r.DialCluster().Conn)
		if want := "-" + string(resp.ErrMaxClients) + "\r\n"; string(got) != want || err != nil {
			t.Errorf("%q, %v, want %q", got, err, want)
		}
		next := r.DialCluster().Conn
		if _, err := next.Write(servertest.Encode("PING")); err != nil {
			t.Fatal(err)
		}
		pong := make([]byte, 7)
		if _, err := io.ReadFull(next, pong); err != nil || string(pong) != "+PONG\r\n" {
			t.Errorf("the next client reads %q, %v", pong, err)
		}
	})
}
