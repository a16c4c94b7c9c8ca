package node

import (
	"bytes"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"log/slog"
	"os"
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
