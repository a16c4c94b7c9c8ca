package node

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"time"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/server/conn"
)

// clientTLS reads the certificates for client connections; nil if TLS is off.
func clientTLS(cfg conf.Config, log *slog.Logger) (*conn.TLSOptions, *credentials, error) {
	if cfg.TLSCert == "" {
		return nil, nil, nil
	}
	pair := "settings tls.cert and tls.key"
	c := &credentials{log: log, names: pemFiles{pair, pair, "setting tls.client-ca", "setting tls.intermediates"}, make: clientConfig}
	if err := c.use(clientFiles(cfg)); err != nil {
		return nil, nil, err
	}
	now := func(*tls.ClientHelloInfo) (*tls.Config, error) { return c.config(time.Now()), nil }
	return &conn.TLSOptions{Config: &tls.Config{GetConfigForClient: now, MinVersion: tls.VersionTLS12}, Required: cfg.TLSRequired}, c, nil
}

func clientFiles(cfg conf.Config) pemFiles {
	return pemFiles{cfg.TLSCert, cfg.TLSKey, cfg.TLSClientCA, cmp.Or(cfg.TLSIntermediates, cfg.TLSClientCA)}
}

// clientConfig makes the TLS configuration for client connections. With a pool, clients must show a certificate.
func clientConfig(cert tls.Certificate, pool *x509.CertPool) (*tls.Config, error) {
	c := &tls.Config{Certificates: []tls.Certificate{cert}, MinVersion: tls.VersionTLS12, ClientCAs: pool}
	if pool != nil {
		c.ClientAuth = tls.RequireAndVerifyClientCert
	}
	return c, nil
}
