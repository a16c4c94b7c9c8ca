package node

import (
	"bytes"
	"cmp"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/test/testcert"
	"github.com/rondokv/rondo/server"
)

func TestClientTLSOfTheSettings(t *testing.T) {
	cert, key, _ := testcert.SelfSigned(t)
	for _, c := range []struct {
		cfg conf.Config
		err string
	}{
		{conf.Config{}, ""},
		{conf.Config{TLSCert: cert, TLSKey: key}, ""},
		{conf.Config{TLSCert: cert, TLSKey: key, TLSClientCA: cert, TLSRequired: true}, ""},
		{conf.Config{TLSCert: key, TLSKey: cert}, "settings tls.cert and tls.key: "},
		{conf.Config{TLSCert: cert, TLSKey: key + "x"}, "settings tls.cert and tls.key: "},
		{conf.Config{TLSCert: cert, TLSKey: key, TLSClientCA: key}, "setting tls.client-ca: the file holds no certificate"},
		{conf.Config{TLSCert: cert, TLSKey: key, TLSClientCA: key + "x"}, "setting tls.client-ca: "},
		{conf.Config{TLSCert: cert, TLSKey: key, TLSIntermediates: key}, "setting tls.intermediates: the file holds no certificate"},
	} {
		o, clientCerts, err := clientTLS(c.cfg, slog.New(slog.DiscardHandler))
		switch {
		case c.err != "":
			if err == nil || !strings.HasPrefix(err.Error(), c.err) {
				t.Errorf("%+v: %v", c.cfg, err)
			}
		case err != nil || (o == nil) != (c.cfg.TLSCert == ""):
			t.Errorf("%v: %+v", err, o)
		case o != nil && (o.Required != c.cfg.TLSRequired || (clientCerts.config(time.Now()).ClientAuth == tls.RequireAndVerifyClientCert) != (c.cfg.TLSClientCA != "")):
			t.Errorf("%+v", o)
		}
	}
}

// issue returns a certificate, which signs itself if it has no issuer.
func issue(t *testing.T, name string, issuer *tls.Certificate) *tls.Certificate {
	t.Helper()
	public, private, _ := ed25519.GenerateKey(nil) // it cannot fail
	c := &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true}
	issuer = cmp.Or(issuer, &tls.Certificate{Leaf: c, PrivateKey: private})
	der, err := x509.CreateCertificate(rand.Reader, c, issuer.Leaf, public, issuer.PrivateKey)
	if err == nil {
		c, err = x509.ParseCertificate(der)
	}
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Certificate{Leaf: c, PrivateKey: private}
}

func TestChainIsCompleted(t *testing.T) {
	root := issue(t, "root", nil)
	upper := issue(t, "upper", root)
	lower, namesake := issue(t, "lower", upper), issue(t, "lower", root)
	leaf := issue(t, "leaf", lower)
	write := func(content []byte, certs ...*tls.Certificate) string {
		for _, c := range certs {
			content = append(content, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Leaf.Raw})...)
		}
		file := filepath.Join(t.TempDir(), "file.pem")
		if err := os.WriteFile(file, content, 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	private, _ := x509.MarshalPKCS8PrivateKey(leaf.PrivateKey) // it supports Ed25519
	key, all := write(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})), write(nil, root, namesake, upper, lower)
	for name, c := range map[string]struct {
		cfg  conf.Config
		want []*tls.Certificate
	}{
		"from tls.intermediates": {conf.Config{TLSCert: write(nil, leaf), TLSIntermediates: all, TLSClientCA: write(nil, root)}, []*tls.Certificate{leaf, lower, upper}},
		"from tls.client-ca":     {conf.Config{TLSCert: write(nil, leaf), TLSClientCA: all}, []*tls.Certificate{leaf, lower, upper}},
		"another authority":      {conf.Config{TLSCert: write(nil, leaf), TLSClientCA: write(nil, namesake)}, []*tls.Certificate{leaf}},
		"a given chain stays":    {conf.Config{TLSCert: write(nil, leaf, lower), TLSClientCA: all}, []*tls.Certificate{leaf, lower}},
	} {
		c.cfg.TLSKey = key
		_, certs, err := clientTLS(c.cfg, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		sent := certs.config(time.Now()).Certificates[0].Certificate
		if !slices.EqualFunc(sent, c.want, func(der []byte, c *tls.Certificate) bool { return bytes.Equal(der, c.Leaf.Raw) }) {
			t.Errorf("%s: a wrong chain of %d certificates", name, len(sent))
		}
	}
}

// holds reports whether a handshake would use the certificate in a file.
func holds(t *testing.T, c *tls.Config, file string) bool {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	block, _ := pem.Decode(b)
	return bytes.Equal(block.Bytes, c.Certificates[0].Certificate[0])
}

func TestCertificatesAreRenewed(t *testing.T) {
	cert, key, _ := testcert.SelfSigned(t)
	newCert, newKey, _ := testcert.SelfSigned(t)
	var log bytes.Buffer
	_, c, err := clientTLS(conf.Config{TLSCert: cert, TLSKey: key}, slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	next := func() *tls.Config {
		now = now.Add(lookEvery)
		return c.config(now)
	}
	before := next()
	// Only one of the two new files exists yet.
	testcert.Replace(t, newCert, cert)
	for range 3 {
		if next() != before {
			t.Fatal("a certificate is in use that does not fit its key")
		}
	}
	if n := strings.Count(log.String(), "level=WARN"); n != 1 {
		t.Errorf("told %d times, want once:\n%s", n, &log)
	}
	testcert.Replace(t, newKey, key)
	if !holds(t, next(), newCert) {
		t.Errorf("the new pair is not in use:\n%s", &log)
	}
	// The files are missing for a moment. Within the same second nothing is read again.
	if err := os.Remove(cert); err != nil {
		t.Fatal(err)
	}
	if c.config(now); strings.Count(log.String(), "level=WARN") != 1 {
		t.Errorf("read twice in a second:\n%s", &log)
	}
	if !holds(t, next(), newCert) || strings.Count(log.String(), "level=WARN") != 2 {
		t.Errorf("without the file:\n%s", &log)
	}
}

// CONFIG SET switches to other files, or refuses them and changes nothing.
func TestConfigSetOfCertificates(t *testing.T) {
	cert, key, _ := testcert.SelfSigned(t)
	newCert, newKey, _ := testcert.SelfSigned(t)
	cfg := conf.Default()
	cfg.TLSCert, cfg.TLSKey = cert, key
	_, c, err := clientTLS(cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	s := standalone(cfg)
	s.clientCerts = c
	for _, changes := range [][]server.ConfigItem{
		{{Name: "tls.cert", Value: newCert}},
		{{Name: "tls.cert", Value: newCert + "x"}, {Name: "tls.key", Value: newKey}},
		{{Name: "tls.cert", Value: ""}, {Name: "tls.key", Value: ""}},
	} {
		var e *server.ConfigError
		if err := s.Set(changes); !errors.As(err, &e) || item(t, s, "tls.cert") != cert || !holds(t, c.config(time.Now()), cert) {
			t.Errorf("%v: %v, in use %s", changes, err, item(t, s, "tls.cert"))
		}
	}
	if err := s.Set([]server.ConfigItem{{Name: "tls-cert-file", Value: newCert}, {Name: "tls-key-file", Value: newKey}}); err != nil || !holds(t, c.config(time.Now()), newCert) {
		t.Errorf("the new files are not in use: %v", err)
	}
	// Other settings can be changed during a renewal.
	testcert.Replace(t, cert, newCert)
	if err := s.Set([]server.ConfigItem{{Name: "maxclients", Value: "50"}}); err != nil {
		t.Error(err)
	}
	off := standalone(conf.Default())
	if err := off.Set([]server.ConfigItem{{Name: "tls.cert", Value: cert}, {Name: "tls.key", Value: key}}); err == nil {
		t.Error("a node whose ports take no TLS says that it has a certificate")
	}
}
