package node

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"net/url"

	"github.com/rondokv/rondo/cluster/peer"
	"github.com/rondokv/rondo/engine/object"
)

// peerTLS reads the certificates of setting peer-tls. Each handshake gets the present ones through GetConfigForClient.
func peerTLS(dir string, id object.NodeID, log *slog.Logger) (*tls.Config, error) {
	var c *credentials
	now := func(*tls.ClientHelloInfo) (*tls.Config, error) { return c.config(time.Now()), nil }
	const name = "setting peer-tls"
	c = &credentials{log: log, names: pemFiles{name, name, name}, make: func(cert tls.Certificate, pool *x509.CertPool) (*tls.Config, error) {
		if c.current.Load() != nil && !slices.ContainsFunc(cert.Leaf.URIs, func(u *url.URL) bool { return u.String() == peer.Identity(id) }) {
			return nil, fmt.Errorf("%s: %s is not among the URIs of the certificate", name, peer.Identity(id))
		}
		return &tls.Config{Certificates: []tls.Certificate{cert}, RootCAs: pool, MinVersion: tls.VersionTLS13, GetConfigForClient: now}, nil
	}}
	if err := c.use(pemFiles{filepath.Join(dir, "node.crt"), filepath.Join(dir, "node.key"), filepath.Join(dir, "ca.crt")}); err != nil {
		return nil, err
	}
	return c.current.Load(), nil
}
