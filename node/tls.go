package node

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/member/peer"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/stdx"
	"github.com/rondokv/rondo/server/conn"
)

// pemFiles are the files of one side of TLS. The certificates in issuers complete the chain of cert.
type pemFiles struct{ cert, key, ca, issuers string }

// credentials are certificates from files. They are read again when a handshake needs them, so that a renewal needs no restart.
//
// Invariant: a handshake gets a certificate and key that belong together. Tools write the two files one after the other; until
// both are new, the old pair is used.
type credentials struct {
	log   *slog.Logger
	names pemFiles                                                   // names of the settings, for errors
	make  func(tls.Certificate, *x509.CertPool) (*tls.Config, error) // makes the configuration from the files; the pool is nil without a ca

	current  atomic.Pointer[tls.Config]
	expiries atomic.Pointer[[]expiring] // of current. The use is empty for the certificate, and "-ca" for the authorities

	reads stdx.DetachGate

	mu      sync.Mutex // held while files are read
	files   pemFiles
	content [4][]byte // of the files that current was made of: certificate, key, ca, issuers
	looked  time.Time
	told    string // the last failure that was logged
}

const (
	// lookEvery is the least time between two checks of the files.
	lookEvery = time.Second
	// lookPatience is how long a handshake waits for that check. Slower files serve a later handshake.
	lookPatience = 200 * time.Millisecond
	// filePatience is how long a node waits for a certificate file, or for CONFIG REWRITE. Their mounts may hang.
	filePatience = 10 * time.Second
	// hangingReads is how many reads of certificates may hang before the node waits for one of them to return.
	hangingReads = 16
)

// config returns the configuration for a handshake that begins now.
func (c *credentials) config(now time.Time) *tls.Config {
	if !c.mu.TryLock() { // while another goroutine reads the files, use the present ones
		return c.current.Load()
	}
	if now.Sub(c.looked) < lookEvery {
		c.mu.Unlock()
		return c.current.Load()
	}
	c.looked = now
	done := make(chan struct{})
	go func() { // it ends within filePatience
		defer close(done)
		defer c.mu.Unlock()
		c.renew()
	}()
	select {
	case <-done:
	case <-time.After(lookPatience):
	}
	return c.current.Load()
}

// renew loads the files if they have changed and fit together. REQUIRES: c.mu is held.
func (c *credentials) renew() {
	err := c.useLocked(c.files)
	switch {
	case err == nil:
		c.told = ""
	case err.Error() != c.told:
		c.told = err.Error()
		c.log.Warn("the changed certificates cannot be used: the previous certificates stay in use", "reason", err)
	}
}

// use switches to other files. After an error nothing has changed.
func (c *credentials) use(files pemFiles) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.useLocked(files)
}

func (c *credentials) useLocked(files pemFiles) error {
	var content [4][]byte
	for i, file := range []struct{ path, setting string }{
		{files.cert, c.names.cert}, {files.key, c.names.key}, {files.ca, c.names.ca}, {files.issuers, c.names.issuers},
	} {
		if file.path == "" {
			continue
		}
		var err error
		if content[i], err = stdx.DetachWithin(filePatience, &c.reads, func() ([]byte, error) { return os.ReadFile(file.path) }); err != nil {
			return fmt.Errorf("%s: %w", file.setting, err)
		}
	}
	if c.current.Load() != nil && slices.EqualFunc(content[:], c.content[:], bytes.Equal) {
		c.files = files
		return nil
	}
	cert, err := tls.X509KeyPair(content[0], content[1])
	if err != nil {
		return fmt.Errorf("%s: %w", c.names.cert, err)
	}
	var pool *x509.CertPool
	if files.ca != "" {
		if pool = x509.NewCertPool(); !pool.AppendCertsFromPEM(content[2]) {
			return fmt.Errorf("%s: %w", c.names.ca, errNoCertificate)
		}
	}
	if files.issuers != "" {
		issuers := parseCertificates(content[3])
		if len(issuers) == 0 {
			return fmt.Errorf("%s: %w", c.names.issuers, errNoCertificate)
		}
		completeChain(&cert, issuers)
	}
	next, err := c.make(cert, pool)
	if err != nil {
		return err
	}
	var expiries []expiring
	if e, ok := firstToExpire(files.cert, content[0]); ok {
		expiries = append(expiries, e)
	}
	if e, ok := firstToExpire(files.ca, content[2]); ok {
		e.use = "-ca"
		expiries = append(expiries, e)
	}
	c.expiries.Store(&expiries)
	if c.current.Swap(next) != nil {
		c.log.Info("certificates reloaded", "file", files.cert, "until", cert.Leaf.NotAfter)
	}
	c.files, c.content = files, content
	return nil
}

var errNoCertificate = errors.New("the file holds no certificate")

// completeChain adds the intermediate authorities to a certificate that has no chain, as Redis does. Clients have the root already.
func completeChain(cert *tls.Certificate, issuers []*x509.Certificate) {
	if len(cert.Certificate) > 1 {
		return
	}
	// A file can have an authority's expired certificate beside the renewed certificate.
	slices.SortStableFunc(issuers, func(a, b *x509.Certificate) int { return b.NotAfter.Compare(a.NotAfter) })
	for last := cert.Leaf; ; {
		i := slices.IndexFunc(issuers, func(issuer *x509.Certificate) bool {
			return bytes.Equal(last.RawIssuer, issuer.RawSubject) && last.CheckSignatureFrom(issuer) == nil
		})
		if i < 0 || bytes.Equal(issuers[i].RawIssuer, issuers[i].RawSubject) {
			return
		}
		last = issuers[i]
		cert.Certificate, issuers = append(cert.Certificate, last.Raw), slices.Delete(issuers, i, i+1)
	}
}

// parseCertificates skips the blocks of a PEM file that are no certificates.
func parseCertificates(content []byte) (all []*x509.Certificate) {
	for block, rest := pem.Decode(content); block != nil; block, rest = pem.Decode(rest) {
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, cert)
		}
	}
	return all
}

// clientTLS reads the certificates for client connections; nil if TLS is off.
func clientTLS(cfg conf.Config, log *slog.Logger) (*conn.TLSOptions, *credentials, error) {
	if cfg.TLSCert == "" {
		return nil, nil, nil
	}
	pair := "settings tls.cert and tls.key"
	c := &credentials{log: log, names: pemFiles{pair, pair, "setting tls.client-ca", "setting tls.intermediates"}, make: clientConfig}
	c.reads.Spare = hangingReads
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

// peerTLS reads the certificates of setting peer-tls for the node self; nil if that is not set. Each handshake gets the present ones
// through GetConfigForClient.
func peerTLS(cfg conf.Config, self peer.Peer, log *slog.Logger) (*credentials, error) {
	return peerCredentials(cfg, self, log, func(refusal error) error {
		// A standalone node with such a certificate must keep serving its clients after an upgrade.
		log.Error("other nodes will refuse the certificate of this node", "reason", refusal)
		return nil
	})
}

// peerCredentials is peerTLS. For an invalid certificate that names the node's id, it returns the result of invalidID.
func peerCredentials(cfg conf.Config, self peer.Peer, log *slog.Logger, invalidID func(refusal error) error) (*credentials, error) {
	if cfg.PeerTLS == "" {
		return nil, nil
	}
	const name = "setting peer-tls"
	files := peerFiles(cfg.PeerTLS)
	c := &credentials{log: log, names: pemFiles{cert: name, key: name, ca: name}}
	c.reads.Spare = hangingReads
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
			if peer.HasID(chain[0]) {
				err = invalidID(err)
			}
			if err != nil {
				return nil, err
			}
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
