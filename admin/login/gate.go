package login

import (
	"crypto/subtle"
	"errors"
	"hash/maphash"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
)

// The errors of a Gate, beside resp.ErrWrongPass, resp.ErrNoAuth and resp.ErrProtected.
var (
	ErrStarting    = errors.New("the node does not serve clients yet, so it cannot check a login: try again when it is ready")
	ErrTooMany     = errors.New("too many logins from this address have failed: check the password, and try again in a few seconds")
	ErrForeignHost = errors.New("a login without a password needs the node's own address")
	ErrCertificate = errors.New("this node admits only clients with a certificate (settings tls.client-ca and tls.required)")
)

// maxKnownWrong is how many failed logins a Gate recognises. At the limit it forgets the oldest.
const maxKnownWrong = 256

// Options are the parts of a node that a Gate uses.
type Options struct {
	Server     func() *server.Server // returns nil until the node serves clients
	Advertised string                // the node's host
	// Token is the secret in the node's data directory; empty: there is none.
	Token string
	// NeedsCertificate reports whether the client ports admit only clients with a certificate.
	NeedsCertificate func() bool
}

// Gate checks the logins at the admin port of one node. It is safe for concurrent use.
type Gate struct {
	node    Options
	machine string
	seed    maphash.Seed

	// mu is held while a password is checked, so parallel guesses gain nothing, and parallel correct logins cost nothing.
	mu      sync.Mutex
	guesses attempts
	// A program that polls with an old password guesses nothing. It has its own limit, or it would lock out its whole machine.
	repeats    attempts
	knownWrong []uint64 // hashes of address, user and password; oldest first
}

// NewGate returns the gate of a node.
func NewGate(o Options) *Gate {
	machine, _ := os.Hostname() // without it, the machine's name counts as foreign
	return &Gate{node: o, machine: machine, seed: maphash.MakeSeed()}
}

// IsOwner reports whether a request comes from this machine, and has the token from the node's data directory. Its sender can read all
// data there, so a login would protect nothing. The token in a copy of the directory is of no use on another machine.
func (g *Gate) IsOwner(r *http.Request, token string) bool {
	here := Remote(r).IsLoopback() || Remote(r).IsValid() && Remote(r) == local(r).Addr().Unmap()
	return here && !isForwarded(r) && token != "" && subtle.ConstantTimeCompare([]byte(token), []byte(g.node.Token)) == 1
}

// Admits returns the error for which a request may not use any login; nil if it may.
func (g *Gate) Admits(r *http.Request) error {
	switch {
	case g.node.Server() == nil:
		return ErrStarting
	case g.node.NeedsCertificate() && (r.TLS == nil || len(r.TLS.VerifiedChains) == 0):
		return ErrCertificate
	}
	return nil
}

// LogIn checks a password as AUTH does. An empty user is the default user.
func (g *Gate) LogIn(r *http.Request, user, password string) (*server.Login, error) {
	if err := g.Admits(r); err != nil {
		return nil, err
	}
	srv := g.node.Server()
	from, now := Remote(r), time.Now()
	sum := maphash.Comparable(g.seed, [3]string{from.String(), user, password})
	g.mu.Lock()
	defer g.mu.Unlock()
	limit, known := &g.guesses, slices.Index(g.knownWrong, sum)
	if known >= 0 {
		limit = &g.repeats
	}
	allowed := limit.take(from, now)
	if !allowed {
		return nil, ErrTooMany
	}
	l, err := server.LoginsOf(srv).LogIn(r.RemoteAddr, user, password)
	if errors.Is(err, resp.ErrWrongPass) {
		if known < 0 {
			g.knownWrong = append(g.knownWrong[max(len(g.knownWrong)+1-maxKnownWrong, 0):], sum)
		}
		return nil, err
	}
	limit.giveBack(from)
	if known >= 0 {
		g.knownWrong = slices.Delete(g.knownWrong, known, known+1)
	}
	if err != nil {
		return nil, err
	}
	return g.admit(r, server.LoginsOf(srv), l)
}

// Default returns the login of a request without a password, if the default user needs none.
func (g *Gate) Default(r *http.Request) (*server.Login, error) {
	if err := g.Admits(r); err != nil {
		return nil, err
	}
	srv := g.node.Server()
	l, err := server.LoginsOf(srv).Default(r.RemoteAddr)
	if err != nil {
		return nil, err
	}
	return g.admit(r, server.LoginsOf(srv), l)
}

// admit checks the origin of the request, which is all that protects a user without a password.
func (g *Gate) admit(r *http.Request, logins server.Logins, l *server.Login) (*server.Login, error) {
	const unknownAddress = ""
	switch {
	case !l.NoPassword():
	case isForwarded(r) && !logins.Admits(unknownAddress):
		return nil, resp.ErrProtected
	case !g.isOwnHost(r):
		return nil, ErrForeignHost
	}
	return l, nil
}

const (
	freeAttempts = 5               // failed logins in a row
	attemptEvery = 5 * time.Second // after these
	maxSources   = 4096            // at the limit, all further sources share one allowance
)

// attempts slows failed logins, for each source.
type attempts struct {
	paidAt map[netip.Prefix]time.Time // when the source has its whole allowance again
}

// take reports whether an address may try a password now.
func (a *attempts) take(from netip.Addr, now time.Time) bool {
	if a.paidAt == nil {
		a.paidAt = map[netip.Prefix]time.Time{}
	}
	if len(a.paidAt) >= maxSources {
		maps.DeleteFunc(a.paidAt, func(_ netip.Prefix, at time.Time) bool { return !at.After(now) })
	}
	source := a.source(from)
	debt := max(a.paidAt[source].Sub(now), 0) + attemptEvery
	if debt > freeAttempts*attemptEvery {
		return false
	}
	a.paidAt[source] = now.Add(debt)
	return true
}

// giveBack returns the attempt of a login that succeeded. Earlier failures still count, or one known password would allow guesses at
// all others.
func (a *attempts) giveBack(from netip.Addr) {
	source := a.source(from)
	if at, known := a.paidAt[source]; known {
		a.paidAt[source] = at.Add(-attemptEvery)
	}
}

// source returns an IPv4 address, or the /64 network of an IPv6 address: one host can use all of that network.
func (a *attempts) source(from netip.Addr) netip.Prefix {
	source, _ := from.Prefix(min(from.BitLen(), 64)) // the length fits the address
	if _, known := a.paidAt[source]; !known && len(a.paidAt) >= maxSources {
		return netip.Prefix{}
	}
	return source
}

// Remote returns the address that a request came from; the zero address if it is not known.
func Remote(r *http.Request) netip.Addr {
	remote, _ := netip.ParseAddrPort(r.RemoteAddr)
	return remote.Addr().Unmap()
}

// local returns the address at which a request has arrived; the zero address if it is not known.
func local(r *http.Request) netip.AddrPort {
	at, _ := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	return at.AddrPort()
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
	return (strings.EqualFold(host, g.node.Advertised) || strings.EqualFold(host, g.machine)) &&
		target.Port() == strconv.Itoa(int(local(r).Port()))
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
	return strings.EqualFold(host, "localhost") || strings.EqualFold(host, g.node.Advertised) || g.IsLocal(r)
}
