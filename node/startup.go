package node

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/server/conn"
)

// startupResponder answers on a node's addresses while it has no ring, or is no member of its ring any more. So clients and
// people learn why they wait. It returns the listeners unchanged.
type startupResponder struct {
	what  string // the beginning of its texts, such as "The cluster is forming"
	ports string // as in listeners
	text  atomic.Pointer[string]
	tls   *conn.TLSOptions // of the client ports; nil: TLS is off
	http  *http.Server
	done  sync.WaitGroup

	mu     sync.Mutex
	closed bool
	lent   []*lent
	conns  map[net.Conn]struct{}
}

const startupConns = 1024

// lent is a listener whose Close only stops accepting, and leaves the listener open.
type lent struct{ net.Listener }

type deadliner interface{ SetDeadline(time.Time) error }

// Close implements net.Listener.
func (l *lent) Close() error {
	if d, ok := l.Listener.(deadliner); ok {
		return d.SetDeadline(time.Unix(1, 0))
	}
	return nil
}

func (l *lent) giveBack() error {
	if d, ok := l.Listener.(deadliner); ok {
		return d.SetDeadline(time.Time{})
	}
	return nil
}

// Error codes until the node serves. Cluster clients retry after CLUSTERDOWN. Plain clients retry after LOADING, which they get
// only if waiting helps. Libraries resend whole pipelines after these codes, which is safe because the connection never runs a command.
const (
	codeDown    = "CLUSTERDOWN "
	codeLoading = "LOADING "
)

// openStartup starts to answer. plain is the error code for plain clients, routes adds pages to HTTP.
func openStartup(ln listeners, what, plain string, routes func(*http.ServeMux)) *startupResponder {
	a := &startupResponder{what: what, ports: ln.ports, tls: ln.clientTLS, conns: map[net.Conn]struct{}{}}
	a.tell("no other node has been heard of yet")
	clients := codeDown
	if ln.noClusterCommands {
		clients = plain
	}
	for _, port := range []struct {
		ln     net.Listener
		prefix string
	}{{ln.clients, clients + what}, {ln.replica, codeDown + what}, {ln.forward, plain + what}, {ln.socket, plain + what}} {
		if port.ln != nil {
			l := a.borrow(port.ln)
			a.done.Go(func() { a.accept(l, port.prefix) })
		}
	}
	if ln.admin != nil {
		mux := http.NewServeMux()
		mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprintln(w, "ok") })
		mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, strings.ToLower(what[:1])+what[1:]+": "+*a.text.Load(), http.StatusServiceUnavailable)
		})
		routes(mux)
		a.http = &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second}
		if ln.adminGuard != nil {
			a.http.Handler = ln.adminGuard(mux)
		}
		l := a.borrow(ln.admin)
		a.done.Go(func() { _ = a.http.Serve(l) }) // ends when the listener is returned
	}
	return a
}

func (a *startupResponder) borrow(ln net.Listener) *lent {
	l := &lent{ln}
	a.lent = append(a.lent, l)
	return l
}

// tell sets the text that says what the node waits for.
func (a *startupResponder) tell(text string) { a.text.Store(&text) }

// close ends all connections, waits for all goroutines and returns the listeners.
func (a *startupResponder) close() error {
	a.mu.Lock()
	a.closed = true
	var errs []error
	for _, l := range a.lent {
		errs = append(errs, l.Close())
	}
	for c := range a.conns {
		_ = c.Close() // ends its goroutine
	}
	a.mu.Unlock()
	if a.http != nil {
		errs = append(errs, a.http.Close())
	}
	a.done.Wait()
	for _, l := range a.lent {
		errs = append(errs, l.giveBack())
	}
	return errors.Join(errs...)
}

func (a *startupResponder) accept(l *lent, prefix string) {
	for {
		c, err := l.Accept()
		if err != nil {
			var timeout net.Error
			if errors.As(err, &timeout) && timeout.Timeout() || errors.Is(err, net.ErrClosed) {
				return
			}
			time.Sleep(10 * time.Millisecond) // out of file descriptors: others may be closed
			continue
		}
		a.mu.Lock()
		if a.closed || len(a.conns) >= startupConns {
			a.mu.Unlock()
			_ = c.Close()
			continue
		}
		a.conns[c] = struct{}{}
		a.mu.Unlock()
		a.done.Go(func() { a.answer(c, prefix) })
	}
}

// answer gives every command of a connection the same error.
func (a *startupResponder) answer(c net.Conn, prefix string) {
	defer func() {
		_ = c.Close()
		a.mu.Lock()
		delete(a.conns, c)
		a.mu.Unlock()
	}()
	here := fromHere(c)
	client := c
	if a.tls != nil {
		var err error
		if client, err = sniff(c, a.tls.Config); err != nil {
			return
		}
	}
	_ = conn.Refuse(client, a.ports, func() string { // its error is that of a closed connection
		if !here { // clients on other machines are not told addresses
			return prefix
		}
		return prefix + ": " + *a.text.Load()
	})
}

func fromHere(c net.Conn) bool {
	a, ok := c.RemoteAddr().(*net.TCPAddr)
	_, unix := c.(*net.UnixConn)
	return unix || ok && a.IP.IsLoopback()
}
