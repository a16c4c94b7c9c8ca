package rondotest

import (
	"net"
	"runtime"
	"strings"
	"testing"

	"github.com/rondokv/rondo/internal/proc"
	"github.com/rondokv/rondo/test/harness"
)

func TestKilledNodeIsGoneAndReturnsWithItsData(t *testing.T) {
	t.Parallel()
	c := Start(t, 1, map[string]string{"loglevel": "error", "operation-timeout": "1m"}) // loglevel overrides a default under its other name
	harness.Dial(t, c.Addr(0)).Do("SET", "k", "kept")
	c.Kill(t, 0)
	for _, addr := range []string{c.Addr(0), c.ClusterAddrs()[0], c.AdminAddr(0)} {
		ln, err := net.Listen("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		ln.Close()
	}
	_, port := harness.HostPort(t, c.ClusterAddrs()[0])
	runtime.GC() // would close a reservation that nothing refers to
	if proc.ReservePortsAt(port) != nil {
		t.Error("another cluster could take the ports")
	}
	c.Restart(t, 0)
	if got := harness.Dial(t, c.Addr(0)).Do("GET", "k"); !strings.Contains(got, "kept") {
		t.Errorf("GET = %q", got)
	}
}
