package login

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
	"time"
)

func TestAttempts(t *testing.T) {
	var a attempts
	now := time.Unix(1e9, 0)
	taken := func(from func(i int) string) (n int) {
		for i := range 20 {
			if a.take(netip.MustParseAddr(from(i)), now) {
				n++
			}
		}
		return n
	}
	oneNetwork := func(i int) string { return fmt.Sprint("2001:db8::", i) }
	if n := taken(oneNetwork); n != freeAttempts {
		t.Errorf("at first: %d", n)
	}
	if now = now.Add(2 * attemptEvery); taken(oneNetwork) != 2 {
		t.Error("the allowance does not return with time")
	}
	for i := range maxSources {
		a.take(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), now)
	}
	newSources := func(i int) string { return fmt.Sprint("192.0.2.", i) }
	if n := taken(newSources); n >= freeAttempts || len(a.paidAt) > maxSources+1 {
		t.Errorf("with a full table: %d attempts, %d sources", n, len(a.paidAt))
	}
	if now = now.Add(time.Hour); taken(newSources) != 20 {
		t.Error("the table stays full")
	}
}

func TestIsLocal(t *testing.T) {
	g := &Gate{node: Options{Advertised: "db1.example"}, machine: "db1"}
	ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.IPv6loopback, Port: 18379})
	check := func(from, host, header string, local bool) {
		t.Helper()
		r := httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil)
		r.RemoteAddr, r.Host = from, host
		r.Header.Set(header, "x")
		if g.IsLocal(r) != local {
			t.Errorf("from %s to %q with %s: local %v", from, host, header, g.IsLocal(r))
		}
	}
	for host, local := range map[string]bool{
		"127.0.0.1:9": true, "[::1]:9": true, "0.0.0.0:9": true, "LocalHost": true, "": true, ":18379": true, "db1:18379": true, "db1.example:18379": true,
		"db1": false, "db1.example:8379": false, "192.0.2.1:18379": false, "console.example:18379": false, "localhost.example": false,
	} {
		check("127.0.0.1:5000", host, "Accept", local)
		check("[::1]:5000", host, "Accept", local)
		check("127.0.0.1:5000", host, "X-Forwarded-For", false)
		check("192.0.2.7:5000", host, "Accept", false)
	}
}
