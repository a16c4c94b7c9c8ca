package node

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/rondokv/rondo/cluster/peer"
	"github.com/rondokv/rondo/conf"
)

// peerTLS reads the certificates of setting peer-tls for the node self; nil if that is not set. Each handshake gets the present ones
// through GetConfigForClient.
func peerTLS(cfg conf.Config, self peer.Peer, log *slog.Logger) (*credentials, error) {
	if cfg.PeerTLS == "" {
		return nil, nil
	}
	const name = "setting peer-tls"
	files := peerFiles(cfg.PeerTLS)
	c := &credentials{log: log, names: pemFiles{cert: name, key: name, ca: name}}
	now := func(*tls.ClientHelloInfo) (*tls.Config, error) { return c.config(time.Now()), nil }
	c.make = func(cert tls.Certificate, pool *x509.CertPool) (*tls.Config, error) {
		chain, err := parseChain(cert.Certificate)
		if err == nil {
			err = peer.CheckName(chain[0], self, cfg.PeerTLSName)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %s: %w%s", name, files.cert, err, remedy(err))
		}
		if err := peer.CheckChain(chain, pool, x509.ExtKeyUsageServerAuth, time.Time{}); err != nil {
			err = fmt.Errorf("%s: %s: %w%s", name, files.cert, err, remedy(err))
			if !peer.HasID(chain[0]) {
				return nil, err
			}
			// A standalone node with such a certificate must keep serving its clients after an upgrade.
			log.Error("other nodes will refuse the certificate of this node", "reason", err)
		}
		return &tls.Config{Certificates: []tls.Certificate{cert}, RootCAs: pool, MinVersion: tls.VersionTLS13, GetConfigForClient: now}, nil
	}
	if err := c.use(files); err != nil {
		return nil, err
	}
	return c, nil
}

// peerFiles returns the files in the directory of peer-tls: with Rondo's names, or else with those of a Kubernetes secret.
func peerFiles(dir string) pemFiles {
	named := func(base string) pemFiles {
		return pemFiles{cert: filepath.Join(dir, base+".crt"), key: filepath.Join(dir, base+".key"), ca: filepath.Join(dir, "ca.crt")}
	}
	own, secret := named("node"), named("tls")
	if _, err := os.Stat(own.cert); errors.Is(err, fs.ErrNotExist) {
		if _, err := os.Stat(secret.cert); err == nil {
			return secret
		}
	}
	return own
}

// remedy says what to do about a node's own certificate; empty if the error says enough.
func remedy(err error) string {
	var invalid x509.CertificateInvalidError
	switch {
	case errors.Is(err, peer.ErrOtherHost):
		return ". Other nodes reach this node at that host. Make a certificate for it (rondo cert add HOST), " +
			"or set peer-advertise to a host that the certificate has, or set peer-tls-name"
	case errors.Is(err, peer.ErrNotForServers), errors.Is(err, peer.ErrNoSharedName):
		return ". Ask the issuer for a certificate that has it"
	case errors.Is(err, peer.ErrIdentity):
		return ". The certificate is for another data directory. Make a new one: a certificate from rondo cert needs no node id"
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return ". Put its authority into ca.crt, and its intermediates after the certificate"
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return ". Renew the certificate (rondo cert renew), or correct this machine's clock"
	}
	return ""
}

func parseChain(raw [][]byte) ([]*x509.Certificate, error) {
	chain := make([]*x509.Certificate, len(raw))
	for i, der := range raw {
		var err error
		if chain[i], err = x509.ParseCertificate(der); err != nil {
			return nil, err
		}
	}
	return chain, nil
}
