package server

import (
	"io"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/resp"
)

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
		r := newRig(t, func(o *Options) { o.Cluster = &starvedListener{Listener: o.Cluster} })
		got, err := io.ReadAll(r.dialCluster().conn)
		if want := "-" + string(resp.ErrMaxClients) + "\r\n"; string(got) != want || err != nil {
			t.Errorf("%q, %v, want %q", got, err, want)
		}
		next := r.dialCluster().conn
		if _, err := next.Write(encode("PING")); err != nil {
			t.Fatal(err)
		}
		pong := make([]byte, 7)
		if _, err := io.ReadFull(next, pong); err != nil || string(pong) != "+PONG\r\n" {
			t.Errorf("the next client reads %q, %v", pong, err)
		}
	})
}
