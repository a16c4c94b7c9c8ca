package conn

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/tidwall/redcon"

	"github.com/rondokv/rondo/resp"
)

// Admit decides about a new connection. It returns the connection's handler, or the error that the client gets before it is closed.
// It runs in the accept loop, so it must be quick.
type Admit func(*Conn) (Handler, resp.Error)

// Serve accepts connections until the group is stopped and ln is closed. It then waits until drained is closed, and closes the
// remaining connections.
func (g *Group) Serve(ln net.Listener, admit Admit, drained <-chan struct{}) error {
	l := &listener{Listener: ln, group: g, admit: admit, drained: drained}
	l.keepSpare()
	defer func() { _ = l.spare.Close() }() // closing a nil file only returns an error
	// redcon never has a command for its handler, since Conn.Read serves them all.
	return redcon.Serve(l, func(c redcon.Conn, _ redcon.Command) { _ = c.Close() }, nil, closed)
}

// closed is called by redcon when a connection has closed.
func closed(rc redcon.Conn, err error) {
	if c, ok := rc.NetConn().(*Conn); ok { // listener wraps every connection
		c.release()
		c.handler.Closed(err)
	}
}

// listener is where redcon accepts connections from. It refuses connections that are not allowed, and wraps all others.
type listener struct {
	net.Listener
	group   *Group
	admit   Admit
	drained <-chan struct{}
	// spare is an open file. When the process runs out of file descriptors, its descriptor is used to tell the next client why
	// it is refused.
	spare *os.File
}

// acceptPause is the pause after a failed accept, for example without file descriptors, so that the loop does not spin.
const acceptPause = 10 * time.Millisecond

// Accept returns the next connection that is allowed, as a *Conn with its handler. The only error is net.ErrClosed. After it
// redcon closes all connections, so Accept first waits until they have been answered.
func (l *listener) Accept() (net.Conn, error) {
	for logged := false; ; {
		c, err := l.Listener.Accept()
		if err != nil {
			if l.group.stopping.Load() {
				<-l.drained
				return nil, net.ErrClosed
			}
			if !logged { // once, not at each attempt
				l.group.log.Warn("accepting a connection failed", "address", l.Addr().String(), "err", err)
				logged = true
			}
			if errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) {
				l.refuseNext()
			}
			<-time.After(acceptPause)
			continue
		}
		if w := l.accept(c); w != nil {
			return w, nil
		}
	}
}

// refuseNext refuses a client that waits because the process has no file descriptor left. Otherwise the client would wait without
// an answer.
func (l *listener) refuseNext() {
	ln, ok := l.Listener.(interface{ SetDeadline(t time.Time) error })
	if !ok || l.spare == nil {
		return
	}
	_ = l.spare.Close()
	_ = ln.SetDeadline(time.Now().Add(acceptPause)) // the client may have gone
	if c, err := l.Listener.Accept(); err == nil {
		l.reject(c, resp.ErrMaxClients)
	}
	_ = ln.SetDeadline(time.Time{})
	l.keepSpare()
}

func (l *listener) keepSpare() { l.spare, _ = os.Open(os.DevNull) } // without a spare file such clients wait

// accept returns the Conn of a new connection; nil if it was rejected.
func (l *listener) accept(nc net.Conn) *Conn {
	c := l.group.Wrap(nc)
	var why resp.Error
	if c.handler, why = l.admit(c); why != "" {
		l.reject(nc, why)
		return nil
	}
	if t, ok := nc.(*net.TCPConn); ok {
		idle := l.group.limits.Load().KeepAlive
		// An error only means that a vanished client is noticed later.
		_ = t.SetKeepAliveConfig(net.KeepAliveConfig{Enable: idle > 0, Idle: idle, Interval: idle / 3, Count: 3})
	}
	l.group.Counters.Accepted.Add(1)
	return c
}

// reject sends the reason and closes the connection. The text fits into the send buffer of a new connection, so the write does
// not normally wait; the deadline is a safeguard.
func (l *listener) reject(c net.Conn, why resp.Error) {
	l.group.Counters.Rejected.Add(1)
	_ = c.SetWriteDeadline(time.Now().Add(time.Second))
	_, _ = c.Write(why.Value().AppendTo(nil, 2))
	_ = c.Close()
}

// refuseIdle is how long a refused connection may be idle.
const refuseIdle = time.Minute

// Refuse answers every command of a connection with an error, until the client or conn ends. It is for a node that does not serve
// yet, so that clients learn why. text is called for each reply, and returns the error with its code. Refuse keeps only a few
// kilobytes of a command, however long that is. ports is as in Group.
func Refuse(conn net.Conn, ports string, text func() string) error {
	var r resp.Discarder
	var out []byte
	room := make([]byte, 4096)
	question, asks := resp.PortsQuestion, ports != "" // the rest of the question, while all bytes so far are its beginning
	for {
		if err := conn.SetDeadline(time.Now().Add(refuseIdle)); err != nil {
			return err
		}
		n, err := conn.Read(room)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if asks {
			if question, asks = strings.CutPrefix(question, string(room[:n])); question == "" {
				_, err := io.WriteString(conn, ports)
				return err
			}
		}
		commands, end := r.Discard(room[:n])
		out = out[:0]
		if commands > 0 {
			line := fmt.Appendf(nil, "-%s\r\n", text())
			for range commands {
				out = append(out, line...)
			}
		}
		if _, err := conn.Write(append(out, end...)); err != nil || end != "" {
			return err
		}
	}
}
