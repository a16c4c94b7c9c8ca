package client_test

import (
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
)

// stoppedNode holds up the next command, as a stopped process does, and then says whether it has stood still.
type stoppedNode struct {
	server.Node
	stop       atomic.Pointer[chan struct{}]
	stoodStill bool
}

func (n *stoppedNode) StoodStill() bool {
	stop := n.stop.Swap(nil)
	if stop != nil {
		*stop <- struct{}{}
		<-*stop
	}
	return stop != nil && n.stoodStill
}

// A client may send a command and close at once. Only after a standstill does the close mean that it has given up.
func TestCommandOfAClientThatHasGone(t *testing.T) {
	for _, c := range []struct {
		name               string
		stoodStill, closes bool
		want               string
	}{
		{"closed during a standstill", true, true, "nil"},
		{"still there after a standstill", true, false, `"v"`},
		{"closed without a standstill", false, true, `"v"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			n := &stoppedNode{stoodStill: c.stoodStill}
			r := servertest.NewServer(t, func(o *server.Options) { n.Node, o.Node = o.Node, n })
			late, stop := r.DialForward(), make(chan struct{})
			n.stop.Store(&stop)
			late.Send(servertest.Encode("SET", "k", "v"))
			<-stop
			if c.closes {
				closeWrite(t, late)
			}
			close(stop)
			_, _ = late.Read() // the reply, or the end of the connection
			r.DialForward().Want(c.want, "GET", "k")
		})
	}
}

func TestPausedCommandOfAClientThatHasGone(t *testing.T) {
	r := servertest.NewServer(t)
	c, late := r.DialForward(), r.DialForward()
	c.Want("OK", "CLIENT", "PAUSE", "60000", "WRITE")
	late.Send(servertest.Encode("SET", "k", "v"))
	servertest.Eventually(t, "the write waits", func() bool { return strings.Contains(c.Do("CLIENT", "LIST").Str, "flags=b") })
	closeWrite(t, late)
	c.Want("OK", "CLIENT", "UNPAUSE")
	late.WantEnd()
	c.Want("nil", "GET", "k")
}

func closeWrite(t *testing.T, c *servertest.Client) {
	t.Helper()
	if err := c.Conn.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
}
