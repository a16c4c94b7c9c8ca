package main

import (
	"crypto/tls"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/internal/test/testcert"
)

// Cluster clients with TLS are told ports that accept TLS.
func TestTLSAndClusterSlots(t *testing.T) {
	cert, key, pool := testcert.SelfSigned(t)
	c := newTrio(t, 1, "--tls.cert", cert, "--tls.key", key)
	c.start(t, 0)
	c.ready(t, 0)
	conn, err := tls.Dial("tcp", c.Nodes[0].Clients, &tls.Config{RootCAs: pool, ServerName: "localhost"})
	if err != nil {
		t.Fatalf("%v\n%s", err, c.log(t, 0))
	}
	defer func() { _ = conn.Close() }()
	if err := conn.SetDeadline(time.Now().Add(patience)); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Write([]byte("CLUSTER NODES\r\n")); err != nil {
		t.Fatal(err)
	}
	buf := make([]byte, 4096)
	n, err := conn.Read(buf)
	if err != nil || !strings.Contains(string(buf[:n]), " "+c.Nodes[0].Clients+"@") {
		t.Errorf("%v: %q", err, buf[:n])
	}
	if err := expect(say(t, c.Nodes[0].Clients, "PING"), "+PONG"); err != nil {
		t.Error(err)
	}
}

// A client port that takes only TLS still names the admin port.
func TestClientAddressWithTLSRequired(t *testing.T) {
	cert, key, _ := testcert.SelfSigned(t)
	c := startChild(t, t.TempDir(), "--tls.cert", cert, "--tls.key", key, "--tls.required", "--tls.admin-required")
	if !strings.Contains(c.welcome, "redis-cli --tls") {
		t.Errorf("the hint would be refused:\n%s", c.welcome)
	}
	addr := "localhost" + c.clients[strings.IndexByte(c.clients, ':'):]
	if code, out, errs := command(t, nil, "admin", "ring", "status", "--check", "--addr", addr, "--cacert", cert); code != 0 {
		t.Errorf("%d\n%s%s", code, out, errs)
	}
	if code, _, errs := command(t, nil, "admin", "ring", "status", "--addr", addr); code != 1 || !strings.Contains(errs, "--cacert") {
		t.Errorf("without the authority: %d, %s", code, errs)
	}
	if err := expect(say(t, c.clients, "OPTIONS * HTTP/1.1"), "-DENIED"); err != nil {
		t.Error(err)
	}
}
