package endpoint

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/test/testsource"
)

func TestURLsAreReadAsRedisCliReadsThem(t *testing.T) {
	for _, c := range []struct{ url, flag, addr, user, password string }{
		{url: "redis://h", addr: "h:6379"},
		{url: " H:7000\r\n", addr: "H:7000"},
		{url: "REDIS://[::1]:1/0", addr: "[::1]:1"},
		{url: "valkey://app:s%2Fx@h/", addr: "h:6379", user: "app", password: "s/x"},
		{url: "redis://app:p@ss@h", addr: "h:6379", user: "app", password: "p@ss"},
		{url: "redis://secret@h", addr: "h:6379", password: "secret"},
		{url: "rediss://:secret@h", flag: "other", addr: "h:6379", password: "secret"},
		{url: "redis://app@h", flag: "secret", addr: "h:6379", user: "app", password: "secret"},
	} {
		e, err := Parse(c.url, Options{Password: c.flag})
		if err != nil || e.Addr != c.addr || e.User != c.user || e.Password != c.password {
			t.Errorf("%q: %q, %q, %q, %v", c.url, e.Addr, e.User, e.Password, err)
		}
		if strings.Contains(e.String(), "@") || strings.HasPrefix(e.String(), "rediss") != strings.HasPrefix(c.url, "rediss") {
			t.Errorf("%q is shown as %s", c.url, e)
		}
	}
}

func TestBadURLIsRefusedWithoutItsPassword(t *testing.T) {
	for url, want := range map[string]string{
		"redis://u:hunter2/x@h":     "%2F",
		"redis://u:123/hunter2@h":   "%2F",
		"redis://u:1#hunter2@h":     "%23",
		"redis://u:hunter2@h/3":     "all databases",
		"redis://u:hunter2@h?ssl=1": "options in the URL",
		"http://u:hunter2@h":        "redis://",
	} {
		if _, err := Parse(url, Options{}); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", url, err)
		}
	}
	if _, err := Parse("redis://h", Options{CA: "ca.pem"}); err == nil {
		t.Error("a plain URL with a TLS flag would send the password in the clear")
	}
}

func TestCommandsOfARefusedConnectionHaveAnError(t *testing.T) {
	o := options(Endpoint{}, 3)
	o.Dialer = func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go func() { // ends when the client closes the connection
			for request := make([]byte, 1024); ; {
				if _, err := server.Read(request); err != nil {
					return
				}
				_, _ = io.WriteString(server, "-ERR DB index is out of range\r\n")
			}
		}()
		return client, nil
	}
	c := redis.NewClient(o)
	defer c.Close()
	pipeline := c.Pipeline()
	incr := pipeline.Do(t.Context(), "INCR", "k")
	if Exec(t.Context(), pipeline); incr.Err() == nil {
		t.Fatal("a command that was never sent looks as if it had run")
	}
}

func TestEachConnectionReadsThePasswordFile(t *testing.T) {
	var valid atomic.Value
	addr := testsource.Start(t, func(args []string) (string, bool) {
		switch {
		case args[0] == "HELLO":
			return testsource.Unknown, false
		case args[0] == "AUTH" && !slices.Equal(args[1:], []string{"app", valid.Load().(string)}):
			return "-WRONGPASS expired\r\n", false
		}
		return "+OK\r\n", args[0] == "QUIT"
	})
	file := filepath.Join(t.TempDir(), "token")
	renew := func(token string) {
		valid.Store(token)
		if err := os.WriteFile(file, []byte(token+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := Parse("redis://app@"+addr, Options{PasswordFile: file}); !errors.Is(err, os.ErrNotExist) {
		t.Fatalf("without the file: %v", err)
	}
	renew("first")
	e, err := Parse("redis://app@"+addr, Options{Password: "of a variable", PasswordFile: file})
	if err != nil {
		t.Fatal(err)
	}
	c := e.Client(0)
	defer c.Close()
	for _, token := range []string{"second", "third"} {
		renew(token)
		if err := Retry(t.Context(), func() error { return c.Do(t.Context(), "QUIT").Err() }); err != nil {
			t.Errorf("the %s token: %v", token, err)
		}
		if login, err := e.Login(); !slices.Equal(login, []string{"AUTH", "app", token}) {
			t.Errorf("the %s token: %q, %v", token, login, err)
		}
	}
}

func TestDatabasesAreFoundWithoutCounts(t *testing.T) {
	addr := testsource.Start(t, func(args []string) (string, bool) {
		switch args[0] {
		case "HELLO":
			return testsource.Unknown, false
		case "DBSIZE":
			return "-OVERLOADED Rondo is counting recent writes. Try again\r\n", false
		case "SCAN":
			return "*2\r\n$1\r\n0\r\n*1\r\n$1\r\nk\r\n", false
		}
		return "+OK\r\n", false
	})
	e := Endpoint{Addr: addr}
	s := newShard(e, nil, e.Client)
	s.rondo = true
	defer s.Client(0).Close()
	if found, err := s.Databases(t.Context()); len(found) != DefaultDatabases || err != nil {
		t.Errorf("found %v, error %v", found, err)
	}
}

// selfSigned returns a certificate for one host.
func selfSigned(t *testing.T, host string, validFor time.Duration) tls.Certificate {
	t.Helper()
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{NotAfter: time.Now().Add(validFor), DNSNames: []string{host}}
	if ip := net.ParseIP(host); ip != nil {
		template = &x509.Certificate{NotAfter: template.NotAfter, IPAddresses: []net.IP{ip}}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private, Leaf: leaf}
}

// handshake connects to a server on loopback that has a certificate.
func handshake(t *testing.T, client *tls.Config, certificate tls.Certificate) error {
	t.Helper()
	listener, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{certificate}})
	if err != nil {
		t.Fatal(err)
	}
	var server sync.WaitGroup
	defer server.Wait()
	defer listener.Close()
	server.Go(func() {
		if conn, err := listener.Accept(); err == nil {
			_, _ = io.Copy(io.Discard, conn) // until the client hangs up
			_ = conn.Close()
		}
	})
	conn, err := tls.Dial("tcp", listener.Addr().String(), client)
	if err != nil {
		return err
	}
	return conn.Close()
}

func TestANodeListedByItsAddressMayHaveTheNameInTheURL(t *testing.T) {
	const named, address = "cache.example", "192.0.2.1"
	for _, c := range []struct {
		node, certified          string
		untrusted, expired, want bool
	}{
		{node: address, certified: named, want: true},
		{node: address, certified: address, want: true},
		{node: "shard.example", certified: "shard.example", want: true},
		{node: "shard.example", certified: named},
		{node: address, certified: "other.example"},
		{node: address, certified: "192.0.2.2"},
		{node: address, certified: named, untrusted: true},
		{node: address, certified: address, untrusted: true},
		{node: address, certified: named, expired: true},
	} {
		validFor := time.Hour
		if c.expired {
			validFor = -time.Hour
		}
		certificate := selfSigned(t, c.certified, validFor)
		e, err := Parse("rediss://"+named, Options{})
		if err != nil {
			t.Fatal(err)
		}
		e.tls.RootCAs = x509.NewCertPool()
		if !c.untrusted {
			e.tls.RootCAs.AddCert(certificate.Leaf)
		}
		err = handshake(t, e.At(c.node+":6380").tlsConfig(), certificate)
		if _, refused := errors.AsType[*tls.CertificateVerificationError](err); (err == nil) != c.want || refused == c.want {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
