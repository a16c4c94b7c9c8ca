package adminapi

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"time"
)

// Trust says how a Client verifies a node's certificate, and which certificate it shows. A Client with any Trust uses TLS, and never plain HTTP.
type Trust struct {
	CAFile string // the authorities in PEM; empty: those of the system
	// CertFile is the node's own tls.cert. A node that presents this certificate is trusted at any address, whoever has signed it.
	CertFile string
	// ClientCert and ClientKey are the PEM files of a certificate to show to the node; empty: none.
	ClientCert, ClientKey string
}

// config returns the TLS configuration for a connection to host.
func (t Trust) config(host string) (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if t.CAFile != "" {
		text, err := os.ReadFile(t.CAFile)
		if err != nil {
			return nil, fmt.Errorf("--cacert: %w", err)
		}
		if c.RootCAs = x509.NewCertPool(); !c.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("--cacert %s: the file holds no certificate in PEM", t.CAFile)
		}
	}
	if t.ClientCert != "" || t.ClientKey != "" {
		pair, err := tls.LoadX509KeyPair(t.ClientCert, t.ClientKey)
		if err != nil {
			return nil, fmt.Errorf("--cert and --key: %w", err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	if t.CertFile == "" {
		return c, nil
	}
	text, err := os.ReadFile(t.CertFile)
	if err != nil {
		return nil, fmt.Errorf("--config: setting tls.cert: %w", err)
	}
	own, rest := pem.Decode(text)
	for own != nil && own.Type != "CERTIFICATE" { // the key may be in the same file
		own, rest = pem.Decode(rest)
	}
	c.InsecureSkipVerify = true // VerifyConnection verifies instead
	c.VerifyConnection = func(s tls.ConnectionState) error {
		if own != nil && bytes.Equal(s.PeerCertificates[0].Raw, own.Bytes) {
			return nil
		}
		o := x509.VerifyOptions{DNSName: host, Roots: c.RootCAs, Intermediates: x509.NewCertPool()}
		for _, cert := range s.PeerCertificates[1:] {
			o.Intermediates.AddCert(cert)
		}
		_, err := s.PeerCertificates[0].Verify(o)
		return err
	}
	return c, nil
}

// explain returns the cause and the remedy of a failed TLS handshake; empty for any other error.
func (t Trust) explain(err error) string {
	var (
		unknown x509.UnknownAuthorityError
		noRoots x509.SystemRootsError
		name    x509.HostnameError
		invalid x509.CertificateInvalidError
	)
	switch {
	case errors.Is(err, http.ErrSchemeMismatch), errors.As(err, new(tls.RecordHeaderError)):
		return "this port does not speak TLS. Set tls.cert on the node, or leave out https://, --cacert and RONDO_CACERT"
	case errors.As(err, &unknown) && t.CAFile != "":
		return fmt.Sprintf("the authority in %s has not signed the node's certificate. Give the cluster's ca.crt with --cacert", t.CAFile)
	case errors.As(err, &unknown), errors.As(err, &noRoots):
		return "an unknown authority has signed the node's certificate. Give the cluster's ca.crt with --cacert or RONDO_CACERT"
	case errors.As(err, &name):
		return fmt.Sprintf("the node's certificate is not valid for %s. Give --addr a host that it has: %s", name.Host, hostsText(name.Certificate))
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return fmt.Sprintf("the certificate is valid only from %s to %s. Renew it, or correct this machine's clock",
			invalid.Cert.NotBefore.Format(time.RFC3339), invalid.Cert.NotAfter.Format(time.RFC3339))
	case errors.As(err, &invalid):
		return fmt.Sprintf("the node's certificate cannot be used: %v", invalid)
	}
	return ""
}

func hostsText(cert *x509.Certificate) string {
	hosts := slices.Clone(cert.DNSNames)
	for _, ip := range cert.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return fmt.Sprintf("%q", hosts)
}
