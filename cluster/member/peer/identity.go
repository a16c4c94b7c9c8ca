package peer

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"time"
)

// protocol must be named by both sides in the TLS handshake. So another service with such a certificate, or a client of one, is
// not taken for a peer.
const protocol = "rondo-peer"

// identity is how this node proves its identity, and verifies that of others.
type identity struct {
	accepting, dialing *tls.Config
	roots              *x509.CertPool
	shared             string                    // Options.SharedName
	now                func() (*identity, error) // after a renewal; nil: always this one
}

// latest returns the identity for a handshake that begins now.
func (i *identity) latest() *identity {
	if i.now != nil {
		if next, err := i.now(); err == nil {
			return next
		}
	}
	return i
}

func newIdentity(c *tls.Config, self Peer, shared string) (*identity, error) {
	if c.RootCAs == nil {
		return nil, errors.New("peer: TLS needs RootCAs: who signs the certificates of nodes")
	}
	for _, cert := range c.Certificates {
		leaf, err := x509.ParseCertificate(cert.Certificate[0])
		if err != nil {
			return nil, fmt.Errorf("peer: certificate of this node: %w", err)
		}
		if err := CheckName(leaf, self, shared); err != nil {
			return nil, fmt.Errorf("certificate of this node: %w", err)
		}
	}
	base := c.Clone()
	base.MinVersion = max(base.MinVersion, tls.VersionTLS13)
	base.NextProtos = []string{protocol}
	base.SessionTicketsDisabled = true
	base.ClientSessionCache = nil

	i := &identity{accepting: base, dialing: base.Clone(), roots: c.RootCAs, shared: shared}
	if renewed := c.GetConfigForClient; renewed != nil {
		i.now = func() (*identity, error) {
			next, err := renewed(nil)
			if err != nil {
				return nil, err
			}
			return newIdentity(next, self, shared)
		}
	}
	i.accepting.GetConfigForClient = nil
	if i.accepting.ClientCAs == nil {
		i.accepting.ClientCAs = c.RootCAs
	}
	// Both sides verify the certificate themselves: crypto/tls knows no node ids, and takes a client's certificate from any client.
	i.accepting.ClientAuth = tls.RequireAnyClientCert
	i.accepting.VerifyConnection = func(s tls.ConnectionState) error {
		return CheckChain(s.PeerCertificates, i.accepting.ClientCAs, x509.ExtKeyUsageClientAuth, i.time())
	}
	i.dialing.InsecureSkipVerify = true
	i.dialing.ServerName = ""
	return i, nil
}

func (i *identity) time() time.Time {
	if i.dialing.Time != nil {
		return i.dialing.Time()
	}
	return time.Now()
}

// client does the TLS handshake of the node that has dialed p.
func (i *identity) client(ctx context.Context, raw net.Conn, p Peer) (net.Conn, error) {
	i = i.latest()
	c := i.dialing.Clone()
	c.VerifyConnection = func(s tls.ConnectionState) error {
		if err := CheckChain(s.PeerCertificates, i.roots, x509.ExtKeyUsageServerAuth, i.time()); err != nil {
			return err
		}
		return CheckName(s.PeerCertificates[0], p, i.shared)
	}
	return handshake(ctx, tls.Client(raw, c))
}

// server does the TLS handshake of the accepting node. Which node it talks to is verified once the hello names an id.
func (i *identity) server(ctx context.Context, raw net.Conn) (net.Conn, error) {
	return handshake(ctx, tls.Server(raw, i.latest().accepting))
}

func handshake(ctx context.Context, conn *tls.Conn) (net.Conn, error) {
	if err := conn.HandshakeContext(ctx); err != nil {
		return nil, fmt.Errorf("TLS handshake: %w", err)
	}
	if conn.ConnectionState().NegotiatedProtocol != protocol {
		return nil, fmt.Errorf("TLS handshake: %w", errProtocol)
	}
	return conn, nil
}

var errProtocol = errors.New("the other side does not speak " + protocol)

// verify returns an error unless the certificate of an accepted connection names the node p.
func (i *identity) verify(conn net.Conn, p Peer) error {
	tc, ok := conn.(*tls.Conn)
	if !ok {
		return ErrIdentity
	}
	certs := tc.ConnectionState().PeerCertificates
	if len(certs) == 0 {
		return ErrIdentity
	}
	return CheckName(certs[0], p, i.shared)
}
