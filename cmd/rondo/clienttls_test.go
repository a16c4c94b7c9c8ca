package main

import (
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/testcert"
)

// A client port that takes only TLS still names the admin port.
func TestClientAddressWithTLSRequired(t *testing.T) {
	t.Parallel()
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
	ask(t, c.dial(t), "OPTIONS * HTTP/1.1", "-DENIED")
}
