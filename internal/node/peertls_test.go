package node

import (
	"bytes"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/peer"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/test/testcert"
	"github.com/rondokv/rondo/internal/test/testenv"
)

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
