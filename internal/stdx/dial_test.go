package stdx

import (
	"errors"
	"net"
	"net/netip"
	"testing"
)

func TestPreparedHostNeedsNoLookup(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = ln.Close() }()
	_, port, _ := net.SplitHostPort(ln.Addr().String())
	// No name server knows this name, and nothing listens at its first address.
	d := Dialer{host: "no..name", ips: []netip.Addr{netip.IPv6Loopback(), netip.MustParseAddr("127.0.0.1")}}
	for _, addr := range []string{"no..name:" + port, ln.Addr().String()} {
		conn, err := d.DialContext(t.Context(), "tcp", addr)
		if err != nil {
			t.Fatalf("%s: %v", addr, err)
		}
		_ = conn.Close()
	}
}

func TestFailedLookupIsTheErrorOfTheDial(t *testing.T) {
	if _, err := DialWithin(t.Context(), "no..name:1", leastTry); !errors.As(err, new(*net.DNSError)) {
		t.Errorf("error %v", err)
	}
}
