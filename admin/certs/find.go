package certs

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rondokv/rondo/cluster/member/peer"
)

// Found is a certificate in a file.
type Found struct {
	File string
	Cert *x509.Certificate
}

// findDepth reaches from a cluster's directory to the files of its nodes, and not into a data directory beside these files.
const findDepth = 3

// Find returns the certificates in a PEM file, or in the .crt and .pem files under a directory. It follows symbolic links, and skips
// hidden names, where Kubernetes keeps a second copy.
func Find(path string) ([]Found, error) { return find(path, findDepth) }

func find(path string, depth int) (found []Found, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		return readCertificates(path)
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		wanted := e.IsDir() && depth > 1 || !e.IsDir() && slices.Contains([]string{".crt", ".pem"}, filepath.Ext(e.Name()))
		if !wanted || strings.HasPrefix(e.Name(), ".") {
			continue
		}
		more, err := find(filepath.Join(path, e.Name()), depth-1)
		if err != nil {
			return nil, err
		}
		found = append(found, more...)
	}
	return found, nil
}

func readCertificates(path string) (found []Found, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		found = append(found, Found{path, cert})
	}
	return found, nil
}

// Use says what the certificate is for: "authority", "node" or "client".
func (f Found) Use() string {
	switch {
	case f.Cert.IsCA:
		return "authority"
	case slices.Contains(f.Cert.ExtKeyUsage, x509.ExtKeyUsageServerAuth), peer.HasID(f.Cert):
		return "node"
	}
	return "client"
}

// Names returns the certificate's subject alternative names, or else its common name.
func (f Found) Names() []string {
	names := slices.Clone(f.Cert.DNSNames)
	for _, ip := range f.Cert.IPAddresses {
		names = append(names, ip.String())
	}
	for _, u := range f.Cert.URIs {
		names = append(names, u.String())
	}
	if len(names) == 0 {
		return []string{f.Cert.Subject.CommonName}
	}
	return names
}
