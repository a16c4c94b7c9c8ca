package admin

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/test/testcert"
)

func TestAdminCommandsWithTLS(t *testing.T) {
	var plainRequests atomic.Int32
	plain := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		plainRequests.Add(1)
		w.WriteHeader(http.StatusUpgradeRequired)
	}))
	defer plain.Close()
	secure := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/admin/advise":
			http.Redirect(w, r, plain.URL, http.StatusTemporaryRedirect)
		case "/admin/scrub":
			http.Error(w, r.Header.Get("Authorization")+"; try rondo admin ring status", http.StatusConflict)
		default:
			_, _ = fmt.Fprint(w, `{"self": "the node"}`)
		}
	}))
	defer secure.Close()
	at, plainAt := secure.Listener.Addr().String(), plain.Listener.Addr().String()
	otherName := strings.Replace(at, "127.0.0.1", "localhost", 1)
	ca := fileOf(t, "server.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw})))
	otherCA, key, _ := testcert.SelfSigned(t)
	config := func(cert string) string {
		return fileOf(t, "rondo.yml", fmt.Sprintf("admin: %s\nrequirepass: secret\ntls: {cert: %s, key: %s}\n", otherName, cert, key))
	}
	own, other := config(ca), config(otherCA)
	for _, c := range []struct{ env, args, want string }{
		{"", "node list --cacert " + ca + " --addr " + at, "the node"},
		{"RONDO_ADDR=" + secure.URL + " RONDO_CACERT=" + ca, "node list", "the node"},
		{"RONDO_ADDR=" + plainAt + " RONDO_CACERT=" + otherCA, "node list --cacert " + ca + " --addr " + at, "the node"},
		{"RONDO_ADDR=" + plainAt, "node list --config " + own, "the node"},
		{"", "node list --config " + other + " --cacert " + ca + " --addr " + at, "the node"},
		{"", "node list --config " + other + " --cacert " + ca, "not valid for localhost"},
		{"", "node list --config " + other + " --addr " + at, "an unknown authority"},
		{"", "scrub --config " + own, "Bearer secret; try rondo admin ring status --config " + own},
		{"", "scrub --password given --config " + own, "Bearer given"},
		{"", "scrub --user ops --cacert " + ca + " --addr https://ops:pw@" + at, "Basic b3BzOnB3"},
		{"", "node list --config " + fileOf(t, "rondo.yml", "admin: off"), "setting admin is off"},
		{"", "ring wait --healthy --timeout 0 --addr " + secure.URL, "ca.crt with --cacert"},
		{"", "node list --cacert " + otherCA + " --addr " + at, "has not signed the node's certificate"},
		{"", "node list --cacert " + ca + " --addr " + otherName, "not valid for localhost"},
		{"", "node list --cacert " + key + " --addr " + at, "holds no certificate"},
		{"", "node list --cacert " + ca + " --addr " + plainAt, "does not speak TLS"},
		{"", "node list --cacert " + ca + " --addr " + plain.URL, "write https://"},
		{"", "advise --cacert " + ca + " --addr " + at, "307"},
	} {
		code, out, errs := command(t, strings.Fields(c.env), strings.Fields("admin "+c.args)...)
		if !strings.Contains(out+errs, c.want) || (code == 0) != (c.want == "the node") {
			t.Errorf("%s %s: status %d, %s%s; want %q", c.env, c.args, code, out, errs, c.want)
		}
	}
	if n := plainRequests.Load(); n != 0 {
		t.Errorf("%d requests without TLS", n)
	}
	if _, _, errs := command(t, nil, "admin", "node", "list", "--addr", plainAt); !strings.Contains(errs, "requires TLS. Give the cluster's ca.crt with --cacert") {
		t.Error(errs)
	}
}

func TestAddressOfANodeOnAllInterfaces(t *testing.T) {
	cfg := conf.Default()
	cfg.Listen, cfg.Advertise = "0.0.0.0:7001", "a.example:6379"
	here := t.TempDir()
	for dir, want := range map[string]string{here: "127.0.0.1:19001", filepath.Join(here, "missing"): "a.example:19001"} {
		cfg.Dir = dir
		if c, err := ClientOfNode(cfg, ""); err != nil || c.Addr != want {
			t.Errorf("%s, %v; want %s", c.Addr, err, want)
		}
	}
}
