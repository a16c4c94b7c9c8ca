package node

import (
	"container/list"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/logging"
)

const (
	// handshakeByte is the first byte of every TLS connection, and of no HTTP request or command.
	handshakeByte = 0x16
	// sniffFor limits the time for a client's first byte and its handshake.
	sniffFor = 10 * time.Second
	// maxSniffing limits the admin connections that Accept has not returned yet. A further connection closes the oldest, so that
	// silent clients cannot keep other clients out.
	maxSniffing = 1024
)

// sniff returns c with TLS if the client begins a handshake, and otherwise as a plain connection.
func sniff(c net.Conn, config *tls.Config) (net.Conn, error) {
	if err := c.SetDeadline(time.Now().Add(sniffFor)); err != nil {
		return nil, err
	}
	first := make([]byte, 1)
	if _, err := io.ReadFull(c, first); err != nil {
		return nil, err
	}
	c = &peeked{Conn: c, first: first}
	if first[0] == handshakeByte {
		secure := tls.Server(c, config)
		if err := secure.Handshake(); err != nil {
			return nil, err
		}
		c = secure
	}
	return c, c.SetDeadline(time.Time{})
}

// peeked is a connection whose first byte was read already.
type peeked struct {
	net.Conn
	first []byte
}

// Read implements net.Conn.
func (c *peeked) Read(p []byte) (int, error) {
	if len(c.first) == 0 {
		return c.Conn.Read(p)
	}
	n := copy(p, c.first)
	c.first = c.first[n:]
	return n, nil
}

// CloseWrite lets net/http deliver its reply to a request that it has not read to the end.
func (c *peeked) CloseWrite() error {
	if tcp, ok := c.Conn.(*net.TCPConn); ok {
		return tcp.CloseWrite()
	}
	return nil
}

// adminTLS returns the TLS configuration of the admin port: the certificate for clients. If the client ports need a certificate, the
// port asks for one too. Probes and metrics work without it, so package login decides who needs it.
func adminTLS(c *credentials, cfg conf.Config) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			now := c.config(time.Now()).Clone()
			now.NextProtos, now.ClientAuth = []string{"http/1.1"}, tls.NoClientCert
			if cfg.TLSRequired && now.ClientCAs != nil {
				now.ClientAuth = tls.VerifyClientCertIfGiven
			}
			return now, nil
		},
	}
}

// dualListener accepts TLS and plain connections on one port. It returns the first as *tls.Conn, as net/http needs them. Each
// connection is sniffed on a goroutine of its own, so a slow client delays no other.
type dualListener struct {
	net.Listener
	config *tls.Config
	ready  chan net.Conn
	ctx    context.Context // done when closed
	cancel context.CancelFunc
	done   sync.WaitGroup

	log        *slog.Logger
	handshakes logging.Handshakes

	mu       sync.Mutex
	sniffing list.List     // of context.CancelFunc, oldest first
	paused   chan struct{} // closed while Accept must fail; see SetDeadline
}

func newDualListener(ln net.Listener, config *tls.Config, log *slog.Logger) *dualListener {
	l := &dualListener{Listener: ln, config: config, log: log, ready: make(chan net.Conn), paused: make(chan struct{})}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	l.done.Go(l.run)
	return l
}

func (l *dualListener) run() {
	for {
		c, err := l.Listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			time.Sleep(10 * time.Millisecond) // out of file descriptors: others may be closed
			continue
		}
		ctx, cancel := context.WithCancel(l.ctx)
		l.mu.Lock()
		if l.sniffing.Len() >= maxSniffing {
			l.sniffing.Remove(l.sniffing.Front()).(context.CancelFunc)()
		}
		entry := l.sniffing.PushBack(cancel)
		l.mu.Unlock()
		l.done.Go(func() {
			defer cancel()
			if !l.offer(ctx, c) {
				_ = c.Close()
			}
			l.mu.Lock()
			defer l.mu.Unlock()
			l.sniffing.Remove(entry)
		})
	}
}

// offer sniffs a connection, and reports whether Accept has taken it before ctx ended.
func (l *dualListener) offer(ctx context.Context, raw net.Conn) bool {
	keep := context.AfterFunc(ctx, func() { _ = raw.Close() })
	c, err := sniff(raw, l.config)
	if err != nil {
		l.handshakes.Log(l.log, raw.RemoteAddr(), err)
	}
	if !keep() || err != nil {
		return false
	}
	select {
	case l.ready <- c:
		return true
	case <-ctx.Done():
		return false
	}
}

// Accept implements net.Listener.
func (l *dualListener) Accept() (net.Conn, error) {
	l.mu.Lock()
	paused := l.paused
	l.mu.Unlock()
	select {
	case c := <-l.ready:
		return c, nil
	case <-paused:
		return nil, os.ErrDeadlineExceeded
	case <-l.ctx.Done():
		return nil, net.ErrClosed
	}
}

// SetDeadline serves type lent: any time but zero makes Accept fail at once, until the zero time is set.
func (l *dualListener) SetDeadline(t time.Time) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case <-l.paused:
		if t.IsZero() {
			l.paused = make(chan struct{})
		}
	default:
		if !t.IsZero() {
			close(l.paused)
		}
	}
	return nil
}

// Close implements net.Listener. It closes the connections that Accept has not returned.
func (l *dualListener) Close() error {
	l.cancel()
	err := l.Listener.Close()
	l.done.Wait()
	return err
}

// requireTLS lets only probes reach next without TLS.
func requireTLS(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.TLS != nil, r.URL.Path == "/healthz", r.URL.Path == "/readyz", r.URL.Path == "/quorumz":
			next.ServeHTTP(w, r)
		case r.Method == http.MethodGet && r.Host != "" && strings.Contains(r.Header.Get("Accept"), "text/html"):
			// Temporary, since a browser would remember a permanent redirect after the setting has changed.
			http.Redirect(w, r, "https://"+r.Host+r.URL.RequestURI(), http.StatusTemporaryRedirect)
		default:
			w.Header().Set("Upgrade", "TLS/1.2, HTTP/1.1")
			http.Error(w, "this admin port requires TLS (setting tls.admin-required): use https", http.StatusUpgradeRequired)
		}
	})
}
