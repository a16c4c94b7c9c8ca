package peer

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// Identity is the URI among its subject alternative names that binds a certificate to one node id.
func Identity(id object.NodeID) string { return fmt.Sprintf("rondo://node/%016x", uint64(id)) }

// ErrIdentity means that a certificate is not that of the expected node, whoever has signed it.
var ErrIdentity = errors.New("peer: certificate does not name the node")

// The ways in which a certificate without a node id fails to name a node. Each wraps ErrIdentity.
var (
	ErrNotForServers = fmt.Errorf("%w: it is not for servers (extended key usage serverAuth), and has no node id", ErrIdentity)
	ErrOtherHost     = fmt.Errorf("%w: it is not valid for the host", ErrIdentity)
	ErrNoSharedName  = fmt.Errorf("%w: it lacks the name of setting peer-tls-name", ErrIdentity)
	errNoAddress     = fmt.Errorf("%w: the address of the node is unknown", ErrIdentity)
)

// HasID reports whether a certificate is bound to a node id. A malformed id counts too, and matches no node.
func HasID(cert *x509.Certificate) bool {
	return slices.ContainsFunc(cert.URIs, func(u *url.URL) bool { return u.Scheme == "rondo" && strings.EqualFold(u.Host, "node") })
}

// CheckName returns an error that wraps ErrIdentity unless the certificate names the node p. shared is Options.SharedName.
func CheckName(cert *x509.Certificate, p Peer, shared string) error {
	switch {
	case HasID(cert):
		want := Identity(p.ID)
		if !slices.ContainsFunc(cert.URIs, func(u *url.URL) bool { return u.String() == want }) {
			return fmt.Errorf("%w: %s is not among its URIs", ErrIdentity, want)
		}
	case !forServers(cert):
		return ErrNotForServers
	case shared != "":
		if !slices.ContainsFunc(cert.DNSNames, func(name string) bool { return strings.EqualFold(name, shared) }) {
			return fmt.Errorf("%w, %s (%s)", ErrNoSharedName, shared, hostsText(cert))
		}
	default:
		host, _, err := net.SplitHostPort(p.Addr)
		if err != nil {
			return errNoAddress
		}
		if host, _, _ = strings.Cut(host, "%"); cert.VerifyHostname(host) != nil {
			return fmt.Errorf("%w %s (%s)", ErrOtherHost, host, hostsText(cert))
		}
	}
	return nil
}

// forServers is stricter than X.509, which lets a certificate without extended key usages serve any purpose. Applications often
// have such client certificates.
func forServers(cert *x509.Certificate) bool {
	return slices.Contains(cert.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
}

func hostsText(cert *x509.Certificate) string {
	hosts := slices.Clone(cert.DNSNames)
	for _, ip := range cert.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	if len(hosts) == 0 {
		return "it has no hosts among its subject alternative names"
	}
	return "it has " + strings.Join(hosts, ", ")
}

// CheckChain returns an error unless one of roots has signed chain[0] for this use, and it is valid now. The rest of the chain are
// intermediates. A certificate without a node id is always checked for server use. A zero now is the present time.
func CheckChain(chain []*x509.Certificate, roots *x509.CertPool, use x509.ExtKeyUsage, now time.Time) error {
	if len(chain) == 0 {
		return ErrIdentity
	}
	if !HasID(chain[0]) {
		if use = x509.ExtKeyUsageServerAuth; !forServers(chain[0]) {
			return ErrNotForServers
		}
	}
	o := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{use}, CurrentTime: now}
	for _, cert := range chain[1:] {
		o.Intermediates.AddCert(cert)
	}
	_, err := chain[0].Verify(o)
	return err
}
