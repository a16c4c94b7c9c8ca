//go:build blackbox

package cli

import (
	"crypto/tls"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/testcert"
)

// Cluster clients with TLS are told ports that accept TLS.
func TestTLSAndClusterSlots(t *testing.T) {
	t.Parallel()
	cert, key, pool := testcert.SelfSigned(t)
	c := newCluster(t, 1, "--tls.cert", cert, "--tls.key", key)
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
