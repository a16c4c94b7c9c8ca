package certs

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/member/peer"
	"github.com/rondokv/rondo/conf"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func parse(args ...string) []Node { return must(ParseNodes(args)) }

func created(t *testing.T, hosts ...string) Options {
	t.Helper()
	o := Options{Dir: filepath.Join(t.TempDir(), "a b", "cluster"), Days: DefaultDays, Now: time.Now()}
	check(t, Create(o, parse(hosts...), []string{"app", "123"}))
	return o
}

// contents returns all files and directories under dir.
func contents(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	check(t, filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if all[path] = ""; err == nil && !d.IsDir() {
			all[path] = string(must(os.ReadFile(path)))
		}
		return err
	}))
	return all
}

// settingsOf loads a node's settings, and checks that its peers would accept its certificate at the time o.Now.
func settingsOf(t *testing.T, o Options, n Node) conf.Config {
	t.Helper()
	l, err := conf.Load(nil, filepath.Join(o.NodeDir(n), "rondo.yml"), nil)
	check(t, err)
	leaf := must(tls.LoadX509KeyPair(l.TLSCert, l.TLSKey)).Leaf
	check(t, peer.CheckName(leaf, peer.Peer{Addr: Node{Host: l.PeerAdvertise}.Addr()}, ""))
	check(t, peer.CheckChain([]*x509.Certificate{leaf}, roots(filepath.Join(l.PeerTLS, caCert)), x509.ExtKeyUsageServerAuth, o.Now))
	return l.Config
}

func roots(file string) *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(must(os.ReadFile(file)))
	return pool
}

func TestCreateAndAdd(t *testing.T) {
	o := created(t, "10.0.0.1", "Db.Example:7001", "[fd00::1]")
	check(t, Add(o, parse("fd00::2")))
	const gossip = "10.0.0.1:17379,db.example:18001,[fd00::1]:17379"
	shared := must(conf.Load(nil, filepath.Join(o.Dir, sharedFile), nil))
	for arg, want := range map[string][3]string{
		"10.0.0.1": {"10.0.0.1:6379", gossip, ""}, "db.example:7001": {"0.0.0.0:7001", gossip, ""},
		"fd00::1": {"[fd00::1]:6379", gossip, ""}, "fd00::2": {"[fd00::2]:6379", "", gossip},
	} {
		n := parse(arg)[0]
		c := settingsOf(t, o, n)
		if got := [3]string{c.Listen, c.Founders, c.Join}; got != want || c.Advertise != n.Host || c.Dir != filepath.Join(o.NodeDir(n), "data") {
			t.Errorf("%s: %q, advertise %s, dir %s", arg, got, c.Advertise, c.Dir)
		}
		password := string(must(os.ReadFile(o.PasswordFile(DefaultUser))))
		if c.RequirePass+"\n" != password || c.GossipKey != shared.GossipKey || c.Users != shared.Users || !c.TLSRequired || !c.TLSAdminRequired {
			t.Errorf("%s: %+v", arg, c)
		}
	}
	other := must(conf.Load(nil, filepath.Join(created(t, "a").Dir, sharedFile), nil))
	if other.GossipKey == shared.GossipKey || other.RequirePass == shared.RequirePass || other.Users == shared.Users {
		t.Error("two clusters have the same secret")
	}
}

func TestSecretsArePrivate(t *testing.T) {
	o := created(t, "a", "b")
	check(t, Client(o, "web"))
	all := contents(t, o.Dir)
	key := all[filepath.Join(o.Dir, caKey)]
	for path, text := range all {
		if mode := must(os.Stat(path)).Mode(); mode&0o077 != 0 && (filepath.Ext(path) != ".crt" || strings.Contains(text, "KEY")) {
			t.Errorf("%s has mode %v", path, mode)
		}
		if strings.Contains(text, key) && filepath.Dir(path) != o.Dir {
			t.Errorf("%s has the authority's key", path)
		}
	}
}

func TestFailuresWriteNothing(t *testing.T) {
	o := created(t, "a")
	check(t, Client(o, "web"))
	fresh, expired, days := o, o, o
	fresh.Dir, expired.Now, days.Days = filepath.Join(o.Dir, "new"), o.Now.AddDate(11, 0, 0), 0
	before := contents(t, o.Dir)
	for want, err := range map[string]error{
		"holds a cluster already":    Create(o, parse("c"), nil),
		"node.crt exists already":    Add(o, parse("b", "a")),
		"web.crt exists already":     Client(o, "web"),
		`"../x": expected a name`:    Client(o, "../x"),
		`--user "a b": expected`:     Create(fresh, parse("a"), []string{"a b"}),
		"--user default":             Create(fresh, parse("a"), []string{"default"}),
		"rondo cert create has made": Add(fresh, parse("a")),
		"authority has expired":      Add(expired, parse("b")),
		"--days 0":                   Add(days, parse("b")),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	if !maps.Equal(contents(t, o.Dir), before) {
		t.Error("files have changed")
	}
}

func TestAddNeedsMembers(t *testing.T) {
	o := created(t, "a")
	check(t, os.WriteFile(filepath.Join(o.Dir, sharedFile), []byte("requirepass: x\n"), secret))
	if err := Add(o, parse("b")); err == nil || !strings.Contains(err.Error(), "founders: or join:") {
		t.Error(err)
	}
}

func TestBadHosts(t *testing.T) {
	for _, args := range []string{
		"", "0.0.0.0", "[::]:7001", "a:0", "a:x", "a:60000", "../a", "-a", "*.a", "redis://a", "a,b", "7001", "10.0.0.256", "fe80::1%eth0",
		"a a", "a A:6379", "a:7001 a:8001", "127.0.0.1 10.0.0.1",
	} {
		if nodes, err := ParseNodes(strings.Split(args, " ")); err == nil {
			t.Errorf("%q: %v", args, nodes)
		}
	}
}

func TestClientIsNoNode(t *testing.T) {
	o := created(t, "a")
	check(t, Client(o, "a"))
	found := must(Find(o.ClientFiles("a") + ".crt"))[0]
	_, err := found.Cert.Verify(x509.VerifyOptions{Roots: roots(o.CAFile()), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
	check(t, err)
	if err := peer.CheckName(found.Cert, peer.Peer{Addr: "a:1"}, ""); !errors.Is(err, peer.ErrNotForServers) || found.Use() != "client" {
		t.Errorf("%v, use %s", err, found.Use())
	}
}

func TestRenew(t *testing.T) {
	o := created(t, "a", "10.0.0.2")
	check(t, Client(o, "web"))
	firstCA, began := roots(o.CAFile()), o.Now
	for _, years := range []int{3, 9} {
		before := contents(t, o.Dir)
		o.Now = began.AddDate(years, 0, 0)
		r, err := Renew(o)
		if err != nil || len(r.Nodes) != 2 || len(r.Clients) != 1 || r.Authority != (years == 9) {
			t.Fatalf("after %d years: %+v, %v", years, r, err)
		}
		for path, text := range contents(t, o.Dir) {
			if want := filepath.Ext(path) == ".crt" && (r.Authority || filepath.Base(path) != caCert); (text != before[path]) != want {
				t.Errorf("after %d years: %s changed: %t", years, path, !want)
			}
		}
		later := o
		later.Now = o.until().Add(-time.Hour)
		for _, n := range parse("a", "10.0.0.2") {
			// A client that has not got the extended authority yet accepts the certificate too.
			leaf := must(Find(settingsOf(t, later, n).TLSCert))[0].Cert
			check(t, peer.CheckChain([]*x509.Certificate{leaf}, firstCA, x509.ExtKeyUsageServerAuth, o.Now))
		}
		if use := must(Find(r.Clients[0].File))[0].Use(); use != "client" {
			t.Errorf("the client has become a %s", use)
		}
	}
}

func TestRenewRefusesAForeignCertificate(t *testing.T) {
	o, other, n := created(t, "a"), created(t, "a"), parse("a")[0]
	foreign, path := must(os.ReadFile(filepath.Join(other.NodeDir(n), "node.crt"))), filepath.Join(o.NodeDir(n), "node.crt")
	check(t, os.WriteFile(path, foreign, public))
	if _, err := Renew(o); err == nil || !bytes.Equal(must(os.ReadFile(path)), foreign) {
		t.Error(err)
	}
}
