//go:build blackbox

package cli

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/testcert"
)

// The users and rules in the settings apply in a real process.
func TestProcessWithUsers(t *testing.T) {
	t.Setenv("RONDO_USERS", "[{name: app, password: secret, level: ONE}]")
	t.Setenv("RONDO_REQUIREPASS", "other")
	c := newCluster(t, 1)
	c.start(t, 0)
	c.ready(t, 0)
	addr := c.Nodes[0].Forward
	for command, reply := range map[string]string{
		"GET k": "-NOAUTH", "AUTH app wrong": "-WRONGPASS", "AUTH app secret": "+OK", "AUTH other": "+OK", "AUTH default other": "+OK",
	} {
		if err := expect(say(t, addr, command), reply); err != nil {
			t.Errorf("%s: %v", command, err)
		}
	}
}

// The node admits clients by their certificates alone.
func TestTheAdminPortAsksForACertificate(t *testing.T) {
	t.Parallel()
	cert, key, pool := testcert.SelfSigned(t)
	clientCert, clientKey, _ := testcert.SelfSigned(t)
	c := newCluster(t, 1, "--tls.cert", cert, "--tls.key", key, "--tls.client-ca", clientCert, "--tls.required")
	c.start(t, 0)
	c.ready(t, 0)
	node := c.Nodes[0]
	pair, err := tls.LoadX509KeyPair(clientCert, clientKey)
	if err != nil {
		t.Fatal(err)
	}
	for _, visit := range []struct {
		scheme string
		shows  []tls.Certificate
		status int
	}{{"http", nil, http.StatusForbidden}, {"https", nil, http.StatusForbidden}, {"https", []tls.Certificate{pair}, http.StatusOK}} {
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, visit.scheme+"://"+node.Admin+"/console/api/key", strings.NewReader(`{"key": "k"}`))
		r.Header.Set("Rondo-Console", "1")
		transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: pool, ServerName: "localhost", Certificates: visit.shows}}
		reply, err := transport.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		text, _ := io.ReadAll(reply.Body)
		_ = reply.Body.Close()
		if reply.StatusCode != visit.status {
			t.Errorf("%s with %d certificates: %s: %s", visit.scheme, len(visit.shows), reply.Status, text)
		}
	}

	scrub := func(dir string, flags ...string) (code int, errs string) {
		file := filepath.Join(t.TempDir(), "rondo.yml")
		if err := os.WriteFile(file, fmt.Appendf(nil, "admin: %s\ndir: %s\ntls: {cert: %s, key: %s}\n", node.Admin, dir, cert, key), 0o600); err != nil {
			t.Fatal(err)
		}
		code, _, errs = command(t, nil, append([]string{"admin", "scrub", "--config", file}, flags...)...)
		return code, errs
	}
	if code, errs := scrub(t.TempDir()); code == 0 || !strings.Contains(errs, "--cert") {
		t.Errorf("without a certificate: %d, %s", code, errs)
	}
	if code, errs := scrub(t.TempDir(), "--cert", clientCert, "--key", clientKey); code != 0 {
		t.Errorf("with a certificate: %s", errs)
	}
	if code, errs := scrub(node.Dir); code != 0 {
		t.Errorf("with the data directory: %s", errs)
	}
}
