package login

import (
	"errors"
	"hash/maphash"
	"net/http"
	"os"
	"slices"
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
)

// maxKnownWrong is how many failed logins a Gate recognises. At the limit it forgets the oldest.
const maxKnownWrong = 256

// Gate checks the logins at the admin port of one node. It is safe for concurrent use.
type Gate struct {
	server     func() *server.Server
	advertised string
	machine    string
	seed       maphash.Seed

	// mu is held while a password is checked, so parallel guesses gain nothing, and parallel correct logins cost nothing.
	mu      sync.Mutex
	guesses attempts
	// A program that polls with an old password guesses nothing. It has its own limit, or it would lock out its whole machine.
	repeats    attempts
	knownWrong []uint64 // hashes of address, user and password; oldest first
}

// NewGate returns the gate of a node that advertises host. serving returns nil until the node serves clients.
func NewGate(serving func() *server.Server, host string) *Gate {
	machine, _ := os.Hostname() // without it, the machine's name counts as foreign
	return &Gate{server: serving, advertised: host, machine: machine, seed: maphash.MakeSeed()}
}

// LogIn checks a password as AUTH does. An empty user is the default user.
func (g *Gate) LogIn(r *http.Request, user, password string) (*server.Login, error) {
	srv := g.server()
	if srv == nil {
		return nil, ErrStarting
	}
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
	srv := g.server()
	if srv == nil {
		return nil, ErrStarting
	}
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
