package whole

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/rondokv/rondo/admin/certs"
)

// trust is what clients need for TLS. The zero value stands for no TLS.
type trust struct{ authorities *x509.CertPool }

// config returns nil without TLS.
func (t trust) config(m *Machine) *tls.Config {
	if t.authorities == nil {
		return nil
	}
	return &tls.Config{RootCAs: t.authorities, ServerName: m.IP.String()}
}

// certify makes the certificate of a machine as rondo cert does, and returns the settings for TLS.
func (c *Cluster) certify(m *Machine) Settings {
	o := certs.Options{Dir: filepath.Join(c.dir, "certificates"), Days: certs.DefaultDays, Now: time.Now()}
	nodes, err := certs.ParseNodes([]string{m.IP.String()})
	c.must(err)
	if c.trust.authorities != nil {
		c.must(certs.Add(o, nodes))
	} else {
		c.must(certs.Create(o, nodes, nil))
		authority, err := os.ReadFile(o.CAFile())
		c.must(err)
		c.trust.authorities = x509.NewCertPool()
		c.trust.authorities.AppendCertsFromPEM(authority)
	}
	dir := o.NodeDir(nodes[0])
	return Settings{
		"gossip-key": strings.Repeat("5a", 32), "peer-tls": dir, "tls.cert": filepath.Join(dir, "node.crt"), "tls.key": filepath.Join(dir, "node.key"),
		"tls.required": "yes", "tls.admin-required": "yes",
	}
}
