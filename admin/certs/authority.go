package certs

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path/filepath"
	"time"
)

const (
	authorityYears = 10
	// backdate lets a machine whose clock is behind accept a new certificate.
	backdate = time.Hour
)

// authority signs certificates.
type authority struct {
	cert *x509.Certificate
	key  crypto.Signer
}

func newAuthority(now time.Time) (a authority, keyPEM []byte, err error) {
	if a.key, keyPEM, err = newKey(); err != nil {
		return a, nil, err
	}
	// The random part keeps the authorities of two clusters apart in one trust store.
	a.cert = &x509.Certificate{Subject: pkix.Name{CommonName: "Rondo authority " + rand.Text()[:8]}}
	a, err = a.extended(now)
	return a, keyPEM, err
}

// extended returns the authority with a certificate that begins now. Its name and key stay, so all that it has signed stays valid.
func (a authority) extended(now time.Time) (authority, error) {
	template := &x509.Certificate{
		Subject: a.cert.Subject, RawSubject: a.cert.RawSubject, SubjectKeyId: a.cert.SubjectKeyId,
		NotBefore: now.Add(-backdate), NotAfter: now.AddDate(authorityYears, 0, 0),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, a.key.Public(), a.key)
	if err != nil {
		return authority{}, fmt.Errorf("sign the authority's certificate: %w", err)
	}
	a.cert, err = x509.ParseCertificate(der)
	return a, err
}

func loadAuthority(dir string) (authority, error) {
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, caCert), filepath.Join(dir, caKey))
	if errors.Is(err, fs.ErrNotExist) {
		return authority{}, fmt.Errorf("%w. Give --out the directory that rondo cert create has made", err)
	}
	if err != nil {
		return authority{}, fmt.Errorf("read the authority in %s: %w", dir, err)
	}
	key, ok := pair.PrivateKey.(crypto.Signer)
	if !ok || !pair.Leaf.IsCA {
		return authority{}, fmt.Errorf("%s is not the certificate of an authority", filepath.Join(dir, caCert))
	}
	return authority{pair.Leaf, key}, nil
}

func (a authority) pem() []byte { return certPEM(a.cert.Raw) }

// sign returns a certificate in PEM with the names, the uses and the public key of like.
func (a authority) sign(like *x509.Certificate, o Options) ([]byte, error) {
	if !o.Now.Before(a.cert.NotAfter) {
		return nil, errors.New("the authority has expired: run rondo cert renew first")
	}
	template := &x509.Certificate{
		Subject: like.Subject, DNSNames: like.DNSNames, IPAddresses: like.IPAddresses, URIs: like.URIs, ExtKeyUsage: like.ExtKeyUsage,
		NotBefore: o.Now.Add(-backdate), NotAfter: o.until(), KeyUsage: x509.KeyUsageDigitalSignature, BasicConstraintsValid: true,
	}
	if template.NotAfter.After(a.cert.NotAfter) {
		template.NotAfter = a.cert.NotAfter
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, like.PublicKey, a.key)
	if err != nil {
		return nil, fmt.Errorf("sign the certificate of %s: %w", like.Subject.CommonName, err)
	}
	return certPEM(der), nil
}

// issue returns the files base.crt and base.key, with a new key.
func (a authority) issue(base string, like *x509.Certificate, o Options) ([]file, error) {
	key, keyPEM, err := newKey()
	if err != nil {
		return nil, err
	}
	like.PublicKey = key.Public()
	cert, err := a.sign(like, o)
	return []file{{base + ".crt", cert, public}, {base + ".key", keyPEM, secret}}, err
}

// nodeTemplate describes a node's certificate, which serves its links, its clients and its admin port.
func nodeTemplate(n Node) *x509.Certificate {
	c := &x509.Certificate{Subject: pkix.Name{CommonName: "Rondo node"}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}
	if ip := net.ParseIP(n.Host); ip != nil {
		c.IPAddresses = []net.IP{ip}
	} else {
		c.DNSNames = []string{n.Host}
	}
	return c
}

func clientTemplate(name string) *x509.Certificate {
	return &x509.Certificate{Subject: pkix.Name{CommonName: name}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
}

// newKey makes a P-256 key, which all TLS libraries and browsers take.
func newKey() (crypto.Signer, []byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, fmt.Errorf("make a key: %w", err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, nil, fmt.Errorf("encode a key: %w", err)
	}
	return key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
}

func certPEM(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}
