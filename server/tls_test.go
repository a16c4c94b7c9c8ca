package server_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"log/slog"
	"math/big"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/test/servertest"
)

// authority signs certificates.
type authority struct {
	t    testing.TB
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
	pool *x509.CertPool
}

func newAuthority(t testing.TB) *authority {
	a := &authority{t: t, pool: x509.NewCertPool()}
	var pair tls.Certificate
	pair, a.key = a.sign("authority", true)
	a.cert = pair.Leaf
	a.pool.AddCert(a.cert)
	return a
}

func (a *authority) sign(name string, ca bool) (tls.Certificate, *ecdsa.PrivateKey) {
	a.t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		a.t.Fatal(err)
	}
	c := &x509.Certificate{
		SerialNumber: big.NewInt(time.Now().UnixNano()), Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: ca, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	parent, signer := c, key
	if a.cert != nil {
		parent, signer = a.cert, a.key
	}
	der, err := x509.CreateCertificate(rand.Reader, c, parent, &key.PublicKey, signer)
	if err != nil {
		a.t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		a.t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, key
}

// newTLSServer returns a server with a certificate.
func newTLSServer(t testing.TB, a *authority, change ...func(*conn.TLSOptions)) *servertest.Server {
	cert, _ := a.sign("node", false)
	o := &conn.TLSOptions{Config: &tls.Config{Certificates: []tls.Certificate{cert}}}
	for _, f := range change {
		f(o)
	}
	return servertest.NewServer(t, func(options *server.Options) { options.TLS = o })
}

// logLines passes each line of a log to a test.
type logLines chan string

func (l logLines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

func TestFailedHandshakeIsLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lines := make(logLines, 100)
		cert, _ := newAuthority(t).sign("node", false)
		r := servertest.NewServer(t, func(o *server.Options) {
			o.TLS = &conn.TLSOptions{Config: &tls.Config{Certificates: []tls.Certificate{cert}}}
			o.Logger = slog.New(slog.NewTextHandler(lines, &slog.HandlerOptions{Level: slog.LevelWarn}))
		})
		for _, sent := range []string{"", "\x16\x03"} { // health checks
			c := r.DialForward()
			_, _ = c.Conn.Write([]byte(sent))
			_ = c.Conn.Close()
		}
		for range 3 {
			_, _ = dialTLS(r, t, r.ForwardAddr, newAuthority(t)).Conn.Write(servertest.Encode("PING")) // the client distrusts the node
		}
		synctest.Wait()
		if len(lines) != 1 || !strings.Contains(<-lines, "bad certificate") {
			t.Errorf("want one line about the certificate; %d lines are left", len(lines))
		}
	})
}

// dialTLS connects. The handshake happens with the first command.
func dialTLS(r *servertest.Server, t testing.TB, addr string, a *authority, certs ...tls.Certificate) *servertest.Client {
	t.Helper()
	raw, err := servertest.Connect(addr)
	if err != nil {
		t.Fatal(err)
	}
	conn := tls.Client(raw, &tls.Config{RootCAs: a.pool, ServerName: "127.0.0.1", Certificates: certs})
	t.Cleanup(func() { _ = raw.Close() })
	if err := conn.SetDeadline(time.Now().Add(servertest.HangLimit)); err != nil {
		t.Fatal(err)
	}
	return &servertest.Client{T: t, Conn: conn}
}

// Each of the two ports accepts connections with and without TLS.
func TestTLS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAuthority(t)
		r := newTLSServer(t, a)
		for _, addr := range []string{r.ClusterAddr, r.ForwardAddr} {
			c := dialTLS(r, t, addr, a)
			c.Want("OK", "SET", "k", "v")
			big := strings.Repeat("0123456789", 200_000)
			c.Want("OK", "SET", "big", big)
			if got := c.Do("GET", "big").Str; got != big {
				t.Errorf("%d bytes came back", len(got))
			}
			c.Send(append(append(servertest.Encode("PING"), servertest.Encode("GET", "k")...), servertest.Encode("PING", "x")...))
			for _, want := range []string{"PONG", `"v"`, `"x"`} {
				c.Next(want)
			}
			plain := r.Dial(addr)
			plain.Want(`"v"`, "GET", "k")
			c.Want("OK", "QUIT")
			c.WantEnd()
		}
		if n, failed := r.Srv.Conns().Counters.TLS.Load(), r.Srv.Conns().Counters.TLSFailed.Load(); n != 2 || failed != 0 {
			t.Errorf("%d handshakes counted, %d failures", n, failed)
		}
		raw, err := servertest.Connect(r.ForwardAddr)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = raw.Close() }()
		if _, err := raw.Write([]byte("\x16\x03\x01\x00\x05hello, this is no handshake")); err != nil {
			t.Fatal(err)
		}
		servertest.Eventually(t, "the failure is counted", func() bool { return r.Srv.Conns().Counters.TLSFailed.Load() == 1 })
	})
}

func TestTLSRequired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAuthority(t)
		r := newTLSServer(t, a, func(o *conn.TLSOptions) { o.Required = true })
		c := r.DialForward()
		c.Send(servertest.Encode("PING"))
		c.Next("-DENIED this port takes TLS connections only")
		c.WantEnd()
		dialTLS(r, t, r.ForwardAddr, a).Want("PONG", "PING")
	})
}

func TestClientCertificates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, others := newAuthority(t), newAuthority(t)
		r := newTLSServer(t, a, func(o *conn.TLSOptions) {
			o.Config.ClientCAs, o.Config.ClientAuth = a.pool, tls.RequireAndVerifyClientCert
		})
		good, _ := a.sign("client", false)
		dialTLS(r, t, r.ForwardAddr, a, good).Want("PONG", "PING")
		bad, _ := others.sign("client", false)
		for _, certs := range [][]tls.Certificate{nil, {bad}} {
			c := dialTLS(r, t, r.ForwardAddr, a, certs...)
			_, _ = c.Conn.Write(servertest.Encode("PING")) // the server may have refused already
			if v, err := c.Read(); err == nil {
				t.Errorf("a stranger is told %s", servertest.Show(v))
			}
		}
	})
}

// Changes of settings, a kill and the end of the server poke the connections. With TLS this must have the same effect as without.
func TestTLSIsPoked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAuthority(t)
		r := newTLSServer(t, a)
		c, killed := dialTLS(r, t, r.ForwardAddr, a), dialTLS(r, t, r.ForwardAddr, a)
		raw, err := servertest.Connect(r.ForwardAddr)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = raw.Close() }()
		shaking := tls.Client(&halting{Conn: raw, halt: make(chan struct{})}, &tls.Config{RootCAs: a.pool, ServerName: "127.0.0.1"})
		halt := shaking.NetConn().(*halting)
		done := make(chan error, 1)
		go func() { done <- shaking.Handshake() }()
		<-halt.halt
		id := servertest.Show(killed.Do("CLIENT", "ID"))[1:]
		for range 5 {
			r.Configure(func(*server.Settings) {})
			c.Want("PONG", "PING")
		}
		halt.halt <- struct{}{}
		if err := <-done; err != nil {
			t.Errorf("a handshake that was poked: %v", err)
		}
		halt.through.Store(true)
		(&servertest.Client{T: t, Conn: shaking}).Want("PONG", "PING")
		c.Want(":1", "CLIENT", "KILL", "ID", id)
		killed.WantEnd()
		c.Want("PONG", "PING")
	})
}

// halting stops after its first write, the client's hello, until it is released.
type halting struct {
	net.Conn
	halt    chan struct{}
	wrote   bool
	through atomic.Bool
}

func (h *halting) Write(p []byte) (int, error) {
	if h.wrote && !h.through.Load() {
		h.halt <- struct{}{}
		<-h.halt
		h.wrote = false
		return h.Conn.Write(p)
	}
	h.wrote = true
	return h.Conn.Write(p)
}
