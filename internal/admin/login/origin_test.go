package login

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestIsLocal(t *testing.T) {
	g := &Gate{advertised: "db1.example", machine: "db1"}
	ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.IPv6loopback, Port: 18379})
	check := func(from, host, header string, local bool) {
		t.Helper()
		r, w := httptest.NewRequestWithContext(ctx, http.MethodGet, "/debug/pprof/cmdline", nil), httptest.NewRecorder()
		r.RemoteAddr, r.Host = from, host
		r.Header.Set(header, "x")
		g.GuardProfiles(http.NotFoundHandler()).ServeHTTP(w, r)
		if g.IsLocal(r) != local || (w.Code == http.StatusForbidden) == local {
			t.Errorf("from %s to %q with %s: local %v, profiles %d", from, host, header, g.IsLocal(r), w.Code)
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
