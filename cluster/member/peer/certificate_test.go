package peer

import (
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

const (
	serverUse = x509.ExtKeyUsageServerAuth
	clientUse = x509.ExtKeyUsageClientAuth
)

// forHost changes the certificate of c, so that it has this host and these uses.
func (a *authority) forHost(c *tls.Config, host string, uses ...x509.ExtKeyUsage) *tls.Config {
	a.t.Helper()
	cert, err := x509.ParseCertificate(c.Certificates[0].Certificate[0])
	if err != nil {
		a.t.Fatal(err)
	}
	if ip := net.ParseIP(host); ip != nil {
		cert.IPAddresses = []net.IP{ip}
	} else {
		cert.DNSNames = []string{host}
	}
	cert.ExtKeyUsage = uses
	key := c.Certificates[0].PrivateKey.(*ecdsa.PrivateKey)
	if c.Certificates[0].Certificate[0], err = x509.CreateCertificate(rand.Reader, cert, a.cert, key.Public(), a.key); err != nil {
		a.t.Fatal(err)
	}
	return c
}

// dialAs lets node 2 dial the node 1 that listens on l, and returns the outcome.
func dialAs(two *Links, l net.Listener) error {
	k := newLink(two, Peer{ID: 1, Addr: l.Addr().String()})
	h, err := k.connect()
	k.loseOut(h)
	return err
}

// dialedAs lets node 1 do the handshake with a node that it expects at addr, and that has this configuration.
func dialedAs(t *testing.T, one *Links, addr string, c *tls.Config) error {
	t.Helper()
	l := listen(t)
	done := make(chan struct{})
	defer func() { _ = l.Close(); <-done }()
	go func() {
		defer close(done)
		if conn, err := l.Accept(); err == nil {
			_ = tls.Server(conn, &tls.Config{Certificates: c.Certificates, NextProtos: []string{protocol}}).Handshake()
			_ = conn.Close()
		}
	}()
	raw, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = raw.Close() }()
	_, err = one.tls.client(t.Context(), raw, Peer{ID: 2, Addr: addr})
	return err
}

func TestWhichCertificatesBelongToANode(t *testing.T) {
	ca, other := newAuthority(t), newAuthority(t)
	plain := func(host string, uses ...x509.ExtKeyUsage) *tls.Config { return ca.forHost(ca.config(), host, uses...) }
	foreign := other.forHost(other.config(), "b.example", serverUse, clientUse)
	foreign.RootCAs = ca.pool
	for _, c := range []struct {
		name         string
		config       *tls.Config
		addr, shared string
		ok           bool
	}{
		{"IP address", plain("192.0.2.2", serverUse, clientUse), "192.0.2.2:1", "", true},
		{"IPv6 address", plain("fe80::2", serverUse, clientUse), "[fe80::2%eth0]:1", "", true},
		{"DNS name", plain("b.example", serverUse, clientUse), "B.example:1", "", true},
		{"wildcard", plain("*.example", serverUse, clientUse), "b.example:1", "", true},
		{"only for servers", plain("b.example", serverUse), "b.example:1", "", true},
		{"another URI", ca.forHost(ca.config("spiffe://example/rondo"), "b.example", serverUse), "b.example:1", "", true},
		{"another host", plain("c.example", serverUse, clientUse), "b.example:1", "", false},
		{"the source address", plain("127.0.0.1", serverUse, clientUse), "192.0.2.2:1", "", false},
		{"wildcard of another level", plain("*.example", serverUse, clientUse), "b.c.example:1", "", false},
		{"another authority", foreign, "b.example:1", "", false},
		{"an application on the node's host", plain("b.example", clientUse), "b.example:1", "", false},
		{"an application without uses", plain("b.example"), "b.example:1", "", false},
		{"an application with any use", plain("b.example", x509.ExtKeyUsageAny), "b.example:1", "", false},
		{"own id at another host", ca.forHost(ca.config(Identity(2)), "c.example"), "b.example:1", "", true},
		{"own id beside a shared name", ca.config(Identity(2)), "b.example:1", "node.example", true},
		{"another id at the right host", ca.forHost(ca.config(Identity(3)), "b.example", serverUse, clientUse), "b.example:1", "", false},
		{"a malformed id at the right host", ca.forHost(ca.config("rondo://node/2"), "b.example", serverUse, clientUse), "b.example:1", "", false},
		{"shared name", plain("node.example", serverUse), "192.0.2.2:1", "node.example", true},
		{"shared name of an application", plain("node.example", clientUse), "192.0.2.2:1", "node.example", false},
		{"wildcard for the shared name", plain("*.example", serverUse), "192.0.2.2:1", "node.example", false},
		{"host in place of the shared name", plain("b.example", serverUse), "b.example:1", "node.example", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := listen(t)
			one := newNode(t, Options{Self: 1, Listener: l, TLS: ca.config(Identity(1)), SharedName: c.shared, Dial: newNetwork().dialer(1)})
			one.links.SetPeers([]Peer{{ID: 2, Addr: c.addr}})
			if err := dialAs(impostor(c.config), l); (err == nil) != c.ok {
				t.Errorf("dials: %v", err)
			}
			if err := dialedAs(t, one.links, c.addr, c.config); (err == nil) != c.ok {
				t.Errorf("is dialed: %v", err)
			}
		})
	}
}

func TestCertificateFollowsTheAddress(t *testing.T) {
	ca, l := newAuthority(t), listen(t)
	one := newNode(t, Options{Self: 1, Listener: l, TLS: ca.config(Identity(1)), Dial: newNetwork().dialer(1)})
	for _, at := range []string{"old.example", "new.example"} {
		one.links.SetPeers([]Peer{{ID: 2, Addr: at + ":1"}})
		for _, host := range []string{"old.example", "new.example"} {
			if err := dialAs(impostor(ca.forHost(ca.config(), host, serverUse)), l); (err == nil) != (host == at) {
				t.Errorf("the node is at %s, the certificate for %s: %v", at, host, err)
			}
		}
	}
}

// The status of a stranger can stop a node. So it counts only if the stranger's certificate fits the address that gossip has.
func TestStatusOfAStranger(t *testing.T) {
	ca := newAuthority(t)
	for addr, want := range map[string]Refusal{"": RefusedUnknown, "c.example:1": RefusedIdentity, "b.example:1": RefusedRollback} {
		l, old := listen(t), guardAt(100, 100)
		newNode(t, Options{Self: 1, Listener: l, TLS: ca.config(Identity(1)), Guard: old, AddrOf: func(object.NodeID) string { return addr }})
		two := impostor(ca.forHost(ca.config(), "b.example", serverUse, clientUse))
		two.guard = guardAt(200, 200)
		var refused *RefusedError
		if err := dialAs(two, l); !errors.As(err, &refused) || refused.Reason != want || old.rolledBack() != (want == RefusedRollback) {
			t.Errorf("gossip has %q: %v, rolled back %t; want %v", addr, err, old.rolledBack(), want)
		}
	}
}
