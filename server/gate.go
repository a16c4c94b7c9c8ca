package server

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"

	"github.com/rondokv/rondo/resp"
)

// gate is the listener that redcon accepts connections from. It refuses connections that are not allowed, and wraps all others.
type gate struct {
	net.Listener
	srv  *Server
	mode mode
	// spare is an open file. When the process runs out of file descriptors, its descriptor is used to tell the next client why
	// it is refused.
	spare *os.File
}

// acceptPause is the pause after a failed accept, for example without file descriptors, so that the loop does not spin.
const acceptPause = 10 * time.Millisecond

// Accept returns the next connection that is allowed, as a *wire with its session. The only error is net.ErrClosed. After it
// redcon closes all connections, so Accept first waits until they have been answered.
func (g *gate) Accept() (net.Conn, error) {
	for told := false; ; {
		c, err := g.Listener.Accept()
		if err != nil {
			if g.srv.closing.Load() {
				<-g.srv.drained
				return nil, net.ErrClosed
			}
			if !told { // once, not at each attempt
				g.srv.log.Warn("accepting a connection failed", "address", g.Addr().String(), "err", err)
				told = true
			}
			if errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) {
				g.refuseNext()
			}
			select {
			case <-time.After(acceptPause):
				continue
			case <-g.srv.closed:
				continue
			}
		}
		if w := g.admit(c); w != nil {
			return w, nil
		}
	}
}

// refuseNext refuses a client that waits because the process has no file descriptor left. Otherwise the client would wait without
// an answer.
func (g *gate) refuseNext() {
	ln, ok := g.Listener.(interface{ SetDeadline(t time.Time) error })
	if !ok || g.spare == nil {
		return
	}
	_ = g.spare.Close()
	_ = ln.SetDeadline(time.Now().Add(acceptPause)) // the client may have gone
	if c, err := g.Listener.Accept(); err == nil {
		g.turnAway(c, resp.ErrMaxClients)
	}
	_ = ln.SetDeadline(time.Time{})
	g.keepSpare()
}

func (g *gate) keepSpare() { g.spare, _ = os.Open(os.DevNull) } // without a spare file such clients wait

func (g *gate) admit(c net.Conn) *wire {
	set := g.srv.live.Load()
	if set.ProtectedMode && g.srv.users.Open(set.RequirePass) && !isLoopback(c.RemoteAddr()) {
		g.turnAway(c, resp.ErrProtected)
		return nil
	}
	conn := c
	if g.srv.opt.TLS != nil {
		conn = &doorConn{Conn: c, srv: g.srv}
	}
	s := newSession(g.srv, g.mode, conn)
	if !g.srv.sessions.add(s, set.MaxClients) {
		g.turnAway(c, resp.ErrMaxClients)
		return nil
	}
	if t, ok := c.(*net.TCPConn); ok {
		_ = t.SetKeepAliveConfig(net.KeepAliveConfig{
			Enable: set.TCPKeepAlive > 0, Idle: set.TCPKeepAlive, Interval: set.TCPKeepAlive / 3, Count: 3,
		}) // an error only means that a vanished client is noticed later
	}
	g.srv.totals.connections.Add(1)
	return s.wire
}

// turnAway sends the reason and closes the connection. The text fits into the send buffer of a new connection, so the write does
// not normally wait; the deadline is a safeguard.
func (g *gate) turnAway(c net.Conn, why resp.Error) {
	g.srv.totals.rejected.Add(1)
	_ = c.SetWriteDeadline(time.Now().Add(time.Second))
	_, _ = c.Write(why.Value().AppendTo(nil, 2))
	_ = c.Close()
}

// isLoopback reports whether only this machine can reach the address.
func isLoopback(a net.Addr) bool {
	if a == nil || a.Network() == "unix" {
		return true
	}
	ap, err := netip.ParseAddrPort(a.String())
	return err == nil && ap.Addr().Unmap().IsLoopback()
}
