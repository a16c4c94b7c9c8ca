package node

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"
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

	mu      sync.Mutex // held while files are read
	files   pemFiles
	content [4][]byte // of the files that current was made of: certificate, key, ca, issuers
	looked  time.Time
	told    string // the last failure that was logged
}

// lookEvery is the least time between two checks of the files.
const lookEvery = time.Second

// config returns the configuration for a handshake that begins now.
func (c *credentials) config(now time.Time) *tls.Config {
	if c.mu.TryLock() { // while another goroutine reads the files, use the present ones
		defer c.mu.Unlock()
		if now.Sub(c.looked) >= lookEvery {
			c.looked = now
			c.renew()
		}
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
		if content[i], err = os.ReadFile(file.path); err != nil {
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
