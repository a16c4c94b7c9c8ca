package server

import (
	"net"
	"strings"
	"sync/atomic"
	"testing"
)

// stoppedNode holds up the next command, as a stopped process does, and then says whether it has stood still.
type stoppedNode struct {
	Node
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
			r := newRig(t, func(o *Options) { n.Node, o.Node = o.Node, n })
			late, stop := r.dialForward(), make(chan struct{})
			n.stop.Store(&stop)
			late.send(encode("SET", "k", "v"))
			<-stop
			if c.closes {
				closeWrite(t, late)
			}
			close(stop)
			_, _ = late.read() // the reply, or the end of the connection
			r.dialForward().want(c.want, "GET", "k")
		})
	}
}

func TestPausedCommandOfAClientThatHasGone(t *testing.T) {
	r := newRig(t)
	c, late := r.dialForward(), r.dialForward()
	c.want("OK", "CLIENT", "PAUSE", "60000", "WRITE")
	late.send(encode("SET", "k", "v"))
	eventually(t, "the write waits", func() bool { return strings.Contains(c.do("CLIENT", "LIST").Str, "flags=b") })
	closeWrite(t, late)
	c.want("OK", "CLIENT", "UNPAUSE")
	late.wantEnd()
	c.want("nil", "GET", "k")
}

func closeWrite(t *testing.T, c *client) {
	t.Helper()
	if err := c.conn.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
}
