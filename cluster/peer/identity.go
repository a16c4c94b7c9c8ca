package peer

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"

	"github.com/rondokv/rondo/engine/object"
)

// protocol must be named by both sides in the TLS handshake. So another service with such a certificate, or a client of one, is
// not taken for a peer.
const protocol = "rondo-peer"

// Identity is the URI that a node's certificate must have among its subject alternative names.
func Identity(id object.NodeID) string { return fmt.Sprintf("rondo://node/%016x", uint64(id)) }

var errIdentity = errors.New("peer: certificate does not name the node")

// identity is how this node proves its identity, and verifies that of others.
type identity struct {
	accepting, dialing *tls.Config
	roots              *x509.CertPool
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

func newIdentity(c *tls.Config, self object.NodeID) (*identity, error) {
	if c.RootCAs == nil {
		return nil, errors.New("peer: TLS needs RootCAs: who signs the certificates of nodes")
	}
	for _, cert := range c.Certificates {
		leaf, err := x509.ParseCertificate(cert.Certificate[0])
		if err != nil {
			return nil, fmt.Errorf("peer: certificate of this node: %w", err)
		}
		if err := names(leaf, self); err != nil {
			return nil, fmt.Errorf("certificate of this node: %w", err)
		}
	}
	base := c.Clone()
	base.MinVersion = max(base.MinVersion, tls.VersionTLS13)
	base.NextProtos = []string{protocol}
	base.SessionTicketsDisabled = true
	base.ClientSessionCache = nil

	i := &identity{accepting: base, dialing: base.Clone(), roots: c.RootCAs}
	if renewed := c.GetConfigForClient; renewed != nil {
		i.now = func() (*identity, error) {
			next, err := renewed(nil)
			if err != nil {
				return nil, err
			}
			return newIdentity(next, self)
		}
	}
	i.accepting.GetConfigForClient = nil
	i.accepting.ClientAuth = tls.RequireAndVerifyClientCert
	if i.accepting.ClientCAs == nil {
		i.accepting.ClientCAs = c.RootCAs
	}
	// The method client verifies the certificate itself, against the dialed id instead of a host name.
	i.dialing.InsecureSkipVerify = true
	i.dialing.ServerName = ""
	return i, nil
}

// client does the TLS handshake of the dialing node.
func (i *identity) client(ctx context.Context, raw net.Conn, id object.NodeID) (net.Conn, error) {
	i = i.latest()
	c := i.dialing.Clone()
	c.VerifyConnection = func(s tls.ConnectionState) error {
		if len(s.PeerCertificates) == 0 {
			return errIdentity
		}
		between := x509.NewCertPool()
		for _, cert := range s.PeerCertificates[1:] {
			between.AddCert(cert)
		}
		o := x509.VerifyOptions{Roots: i.roots, Intermediates: between, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
		if i.dialing.Time != nil {
			o.CurrentTime = i.dialing.Time()
		}
		if _, err := s.PeerCertificates[0].Verify(o); err != nil {
			return err
		}
		return names(s.PeerCertificates[0], id)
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

// verify returns an error unless the peer's certificate names the node.
func verify(conn net.Conn, id object.NodeID) error {
	tc, ok := conn.(*tls.Conn)
	if !ok {
		return errIdentity
	}
	certs := tc.ConnectionState().PeerCertificates
	if len(certs) == 0 {
		return errIdentity
	}
	return names(certs[0], id)
}

func names(cert *x509.Certificate, id object.NodeID) error {
	want := Identity(id)
	for _, u := range cert.URIs {
		if u.String() == want {
			return nil
		}
	}
	return fmt.Errorf("%w: %s is not among its URIs", errIdentity, want)
}
