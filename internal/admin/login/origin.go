package login

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// Remote returns the address that a request came from; the zero address if it is not known.
func Remote(r *http.Request) netip.Addr {
	remote, _ := netip.ParseAddrPort(r.RemoteAddr)
	return remote.Addr().Unmap()
}

// IsLocal reports whether a program on this machine has sent a request on its own behalf. A reverse proxy also connects from loopback,
// and so does a browser that shows a stranger's page. They differ in the header Host, or in the headers that proxies add.
func (g *Gate) IsLocal(r *http.Request) bool {
	if !Remote(r).IsLoopback() || isForwarded(r) {
		return false
	}
	target := url.URL{Host: r.Host}
	host := target.Hostname()
	if ip := net.ParseIP(host); ip != nil {
		return ip.IsLoopback() || ip.IsUnspecified()
	}
	if host == "" || strings.EqualFold(host, "localhost") {
		return true
	}
	// The node's name may resolve to loopback. A proxy on this machine has the same name, but another port.
	listener, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	return (strings.EqualFold(host, g.advertised) || strings.EqualFold(host, g.machine)) &&
		listener != nil && strings.HasSuffix(listener.String(), ":"+target.Port())
}

func isForwarded(r *http.Request) bool {
	headers := []string{"Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-Ip"}
	return slices.ContainsFunc(headers, func(name string) bool { return r.Header.Values(name) != nil })
}

// isOwnHost reports whether a browser has reached the node by a name that no stranger controls. A stranger's page can make its own
// name resolve to the node (DNS rebinding), and then read what needs no password. Over TLS the browser has checked the name.
func (g *Gate) isOwnHost(r *http.Request) bool {
	host := (&url.URL{Host: r.Host}).Hostname()
	if _, err := netip.ParseAddr(host); err == nil || r.TLS != nil {
		return true
	}
	if r.Host == "" {
		return !r.ProtoAtLeast(1, 1) // a script: HTTP/1.0 needs no Host, but every browser sends it
	}
	return strings.EqualFold(host, "localhost") || strings.EqualFold(host, g.advertised) || g.IsLocal(r)
}

// GuardProfiles lets only local requests reach Go's profiles, which show the command line and so perhaps a password.
func (g *Gate) GuardProfiles(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/debug/") && !g.IsLocal(r) {
			http.Error(w, "profiles are shown only on the node's own machine: ask 127.0.0.1, without a proxy", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}
