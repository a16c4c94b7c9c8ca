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
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/member/peer"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/testcert"
	"github.com/rondokv/rondo/test/testenv"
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

// afterLook is config, but waits for the check of the files however long that takes.
func (c *credentials) afterLook(now time.Time) *tls.Config {
	c.config(now)
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.current.Load()
}

// A pipe stands for a mount that hangs, and then answers.
func TestHandshakesDoNotWaitForCertificateFiles(t *testing.T) {
	cert, key, _ := testcert.SelfSigned(t)
	newCert, newKey, _ := testcert.SelfSigned(t)
	_, c, err := clientTLS(conf.Config{TLSCert: cert, TLSKey: key}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	before, now := c.current.Load(), time.Now()
	testcert.Replace(t, newKey, key)
	if err := errors.Join(os.Remove(cert), syscall.Mkfifo(cert, 0o600)); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		if now = now.Add(lookEvery); c.config(now) != before {
			t.Fatal("the previous certificate is not in use")
		}
	}
	testcert.Replace(t, newCert, cert)
	if !holds(t, c.afterLook(time.Time{}), newCert) { // a new look would wait at the empty pipe
		t.Error("the certificate that came late is not in use")
	}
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
		return c.afterLook(now)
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

// opensslIssuer defines the shell function "secret DIR KEY EXTENSION...", which writes the files of a Kubernetes secret. An
// intermediate authority signs the certificate.
const opensslIssuer = `set -e
ec="ec -pkeyopt ec_paramgen_curve:prime256v1"
sign() { # NAME ISSUER KEY EXTENSION...
	openssl req -newkey $3 -nodes -subj /CN=$1 -keyout $1.key -out $1.csr
	printf '%s\n' "${@:4}" >$1.ext
	openssl x509 -req -in $1.csr -CA $2.crt -CAkey $2.key -set_serial $RANDOM -days ${days:-100} -extfile $1.ext -out $1.crt
}
openssl req -x509 -newkey $ec -nodes -days 300 -subj /CN=root -keyout root.key -out root.crt
days=200 sign between root "$ec" basicConstraints=critical,CA:true
secret() {
	sign leaf between "${@:2}"
	mkdir $1; cat leaf.crt between.crt >$1/tls.crt; cp leaf.key $1/tls.key; cp root.crt $1/ca.crt
}
node="extendedKeyUsage=serverAuth subjectAltName=DNS:*.example"
`

func issueWithOpenSSL(t *testing.T, script string) (dir string) {
	t.Helper()
	testenv.Tool(t, "openssl")
	cmd := exec.CommandContext(t.Context(), "bash", "-fc", opensslIssuer+script)
	cmd.Dir = t.TempDir()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return cmd.Dir
}

func TestOwnPeerCertificate(t *testing.T) {
	dir := issueWithOpenSSL(t, `
secret rsa rsa:2048 $node
secret ed25519 ed25519 $node
secret ecdsa "$ec" $node
secret alone "$ec" $node; cp leaf.crt alone/tls.crt
secret application "$ec" subjectAltName=DNS:a.example
secret id "$ec" subjectAltName=URI:rondo://node/0000000000000001; cp leaf.crt id/tls.crt
`)
	for _, c := range []struct{ dir, addr, shared, err, log string }{
		{dir: "rsa", addr: "a.example:1"},
		{dir: "ed25519", addr: "a.example:1"},
		{dir: "ecdsa", addr: "a.example:1"},
		{dir: "ecdsa", addr: "192.0.2.1:1", err: "not valid for the host 192.0.2.1 (it has *.example). Other nodes reach this node at that host. Make a"},
		{dir: "ecdsa", addr: "a.example:1", shared: "n.example", err: "lacks the name of setting peer-tls-name, n.example"},
		{dir: "alone", addr: "a.example:1", err: "its intermediates after the certificate"},
		{dir: "application", addr: "a.example:1", err: "serverAuth"},
		{dir: "id", addr: "a.example:1", log: "other nodes will refuse the certificate of this node"},
		{dir: "missing", addr: "a.example:1", err: "missing/node.crt"},
	} {
		var log bytes.Buffer
		cfg := conf.Config{PeerTLS: filepath.Join(dir, c.dir), PeerTLSName: c.shared}
		_, err := peerTLS(cfg, peer.Peer{ID: 1, Addr: c.addr}, slog.New(slog.NewTextHandler(&log, nil)))
		if (err != nil) != (c.err != "") || err != nil && !strings.Contains(err.Error(), c.err) || !strings.Contains(log.String(), c.log) {
			t.Errorf("%+v: %v\n%s", c, err, &log)
		}
	}
}

// Kubernetes renews a mounted secret by replacing one symbolic link. No handshake happens here.
func TestRenewalOfAMountedSecret(t *testing.T) {
	dir := issueWithOpenSSL(t, `
days=50 secret first "$ec" $node
secret second "$ec" $node
secret wrong "$ec" extendedKeyUsage=serverAuth subjectAltName=DNS:other.test
ln -s first ..data; for f in tls.crt tls.key ca.crt; do ln -s ..data/$f $f; done
`)
	log := slog.New(slog.DiscardHandler)
	c, err := peerTLS(conf.Config{PeerTLS: dir}, peer.Peer{ID: 1, Addr: "a.example:1"}, log)
	if err != nil {
		t.Fatal(err)
	}
	w, now := newExpiryWatch(log), time.Now()
	w.add("peer", c)
	for _, step := range []struct {
		mounted, inUse string
		days           int
	}{{"first", "first", 50}, {"second", "second", 100}, {"wrong", "second", 100}} {
		link := filepath.Join(dir, "..data")
		if err := os.Symlink(step.mounted, link+"_tmp"); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(link+"_tmp", link); err != nil {
			t.Fatal(err)
		}
		now = now.Add(expiryEvery)
		c.afterLook(now)
		days := map[string]int{}
		for _, e := range w.look(now) {
			days[e.use] = int(e.until.Sub(e.from).Round(24*time.Hour).Hours() / 24)
		}
		if days["peer"] != step.days || days["peer-ca"] != 300 || !holds(t, c.current.Load(), filepath.Join(dir, step.inUse, "tls.crt")) {
			t.Errorf("%+v: lifetimes %v", step, days)
		}
	}
}

func TestWarningsBeginBeforeTheExpiry(t *testing.T) {
	const day = 24 * time.Hour
	until := time.Unix(2e9, 0)
	for lifetime, before := range map[time.Duration]time.Duration{730 * day: 30 * day, 90 * day: 30 * day, day: 8 * time.Hour} {
		e := expiring{from: until.Add(-lifetime), until: until}
		if e.isSoon(until.Add(-before-time.Second)) || !e.isSoon(until.Add(-before)) || !e.isSoon(until.Add(day)) {
			t.Errorf("lifetime %v: warnings do not begin %v before the end", lifetime, before)
		}
	}
}

func TestExpiryIsLoggedOnceADay(t *testing.T) {
	cert, key, _ := testcert.SelfSigned(t) // valid for an hour more, of two
	var out bytes.Buffer
	log := slog.New(slog.NewTextHandler(&out, nil))
	_, c, err := clientTLS(conf.Config{TLSCert: cert, TLSKey: key}, log)
	if err != nil {
		t.Fatal(err)
	}
	w := newExpiryWatch(log)
	w.add("client", c)
	until := c.current.Load().Certificates[0].Leaf.NotAfter
	for _, step := range []struct {
		after time.Duration
		want  string
	}{
		{-41 * time.Minute, ""}, {-39 * time.Minute, "a certificate expires soon"}, {-time.Minute, ""},
		{time.Minute, "a certificate has expired"}, {23 * time.Hour, ""}, {25 * time.Hour, "a certificate has expired"},
	} {
		w.warn(until.Add(step.after))
		if got := out.String(); (got == "") != (step.want == "") || !strings.Contains(got, step.want) {
			t.Errorf("%v after the expiry: %q, want %q", step.after, got, step.want)
		}
		out.Reset()
	}
}
