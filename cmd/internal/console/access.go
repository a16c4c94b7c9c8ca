package console

import (
	"errors"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
)

const (
	startingText  = "This node does not serve clients yet."
	protectedText = "This node is in protected mode: the default user has no password, so keys and clients are shown only on the node's own machine. " +
		"Set requirepass, or use an SSH tunnel."
	hostText = "Without a password, keys and clients are shown only at the node's own address. " +
		"Open the console by its IP address or as localhost, or set requirepass."
)

// visitor is the sender of one request.
type visitor struct {
	loginNeeded bool
	login       *server.Login // nil exactly if refused is set
	refused     *refusal      // why the visitor may not see keys and clients
}

// locked reports whether the visitor must log in first. Otherwise the visitor may see at least what the open routes below /admin show.
func (v visitor) locked() bool { return v.loginNeeded && v.login == nil }

func (c *Console) visitorOf(r *http.Request, now time.Time) visitor {
	srv := c.node.Server()
	if srv == nil {
		return visitor{refused: &refusal{http.StatusServiceUnavailable, startingText}}
	}
	logins := server.LoginsOf(srv)
	// Default comes first: if users appear between the two calls, the request needs a session.
	login, err := logins.Default(r.RemoteAddr)
	switch {
	case logins.Needed():
		if login = c.sessions.find(r.Header.Get(header), now); login == nil || !login.Valid() || !logins.Admits(r.RemoteAddr) {
			return visitor{loginNeeded: true, refused: &refusal{http.StatusUnauthorized, "Log in first."}}
		}
		return visitor{loginNeeded: true, login: login}
	case err != nil:
		return visitor{refused: &refusal{http.StatusForbidden, protectedText}}
	case !c.isOwnHost(r):
		return visitor{refused: &refusal{http.StatusForbidden, hostText}}
	}
	return visitor{login: login}
}

// isOwnHost reports whether the browser has reached the node by a name that no stranger controls. A stranger's page can make its own
// name resolve to the node (DNS rebinding), and then read what needs no password. Over TLS the browser has checked the name.
func (c *Console) isOwnHost(r *http.Request) bool {
	host, _, err := net.SplitHostPort(r.Host)
	if err != nil {
		host = strings.Trim(r.Host, "[]")
	}
	if _, err := netip.ParseAddr(host); err == nil || r.TLS != nil {
		return true
	}
	return strings.EqualFold(host, "localhost") || strings.EqualFold(host, c.node.Host)
}

// sessionReply tells the page what it may ask for.
type sessionReply struct {
	Starting    bool   `json:"starting"`
	LoginNeeded bool   `json:"login_needed"`
	Local       bool   `json:"local"` // the request comes from this machine
	User        string `json:"user,omitempty"`
	SomeKeys    bool   `json:"some_keys"`         // the user may not read all keys
	Refusal     string `json:"refusal,omitempty"` // why keys and clients are not shown
}

func (c *Console) session(r *http.Request) (any, *refusal) {
	v := c.visitorOf(r, time.Now())
	reply := sessionReply{LoginNeeded: v.loginNeeded, Local: remoteOf(r).IsLoopback()}
	if v.refused != nil {
		reply.Starting, reply.Refusal = v.refused.status == http.StatusServiceUnavailable, v.refused.text
		return reply, nil
	}
	if reply.SomeKeys = !v.login.MayReadAll(); v.loginNeeded {
		reply.User = v.login.Name()
	}
	return reply, nil
}

func (c *Console) logIn(r *http.Request) (any, *refusal) {
	var given struct{ User, Password string }
	if refused := decode(r, &given); refused != nil {
		return nil, refused
	}
	srv := c.node.Server()
	if srv == nil {
		return nil, &refusal{http.StatusServiceUnavailable, startingText}
	}
	if !c.attempts.take(remoteOf(r), time.Now()) {
		return nil, &refusal{http.StatusTooManyRequests, "Too many logins have failed. Try again in a few seconds."}
	}
	login, err := server.LoginsOf(srv).LogIn(r.RemoteAddr, given.User, given.Password)
	switch {
	case errors.Is(err, resp.ErrProtected):
		return nil, &refusal{http.StatusForbidden, protectedText}
	case err != nil:
		return nil, &refusal{http.StatusUnauthorized, "The user or the password is wrong, or the user is turned off."}
	case login.NoPassword() && !c.isOwnHost(r):
		return nil, &refusal{http.StatusForbidden, hostText}
	}
	c.attempts.giveBack(remoteOf(r))
	return map[string]string{"token": c.sessions.open(login, time.Now())}, nil
}

func (c *Console) logOut(r *http.Request) (any, *refusal) {
	c.sessions.close(r.Header.Get(header))
	return struct{}{}, nil
}

// remoteOf returns the address that a request came from; the zero address if it is not known.
func remoteOf(r *http.Request) netip.Addr {
	remote, _ := netip.ParseAddrPort(r.RemoteAddr)
	return remote.Addr().Unmap()
}
