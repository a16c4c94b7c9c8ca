package console

import (
	"errors"
	"net/http"
	"time"

	"github.com/rondokv/rondo/admin/login"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
)

const (
	startingText  = "This node does not serve clients yet."
	protectedText = "This node is in protected mode: the default user has no password, so keys and clients are shown only on the node's own machine. " +
		"Set requirepass, or use an SSH tunnel."
	hostText = "Without a password, keys and clients are shown only at the node's own address. " +
		"Open the console by its IP address or as localhost, or set requirepass."
	certificateText = "This node shows keys and clients only to a visitor with a client certificate. " +
		"Add one to the browser, and open the console with https://."
)

// visitor is the sender of one request.
type visitor struct {
	loginNeeded bool
	openDefault bool          // a login is needed, but the default user would admit the visitor without a password
	login       *server.Login // nil exactly if refused is set
	refused     *refusal      // why the visitor may not see keys and clients
}

// locked reports whether the visitor must log in first. Otherwise the visitor may see at least what the open routes below /admin show.
func (v visitor) locked() bool { return v.loginNeeded && v.login == nil }

func (c *Console) visitorOf(r *http.Request, now time.Time) visitor {
	if err := c.node.Gate.Admits(r); err != nil {
		return visitor{refused: loginRefusal(err)}
	}
	logins := server.LoginsOf(c.node.Server())
	// Default comes first: if users appear between the two calls, the request needs a session.
	user, err := c.node.Gate.Default(r)
	switch {
	case logins.Needed():
		if user = c.sessions.find(r.Header.Get(header), now); user == nil || !user.Valid() || !logins.Admits(r.RemoteAddr) {
			return visitor{loginNeeded: true, openDefault: err == nil, refused: &refusal{http.StatusUnauthorized, "Log in first."}}
		}
		return visitor{loginNeeded: true, login: user}
	case err != nil:
		return visitor{refused: loginRefusal(err)}
	}
	return visitor{login: user}
}

// loginRefusal explains an error of the gate.
func loginRefusal(err error) *refusal {
	switch {
	case errors.Is(err, login.ErrStarting):
		return &refusal{http.StatusServiceUnavailable, startingText}
	case errors.Is(err, login.ErrTooMany):
		return &refusal{http.StatusTooManyRequests, "Too many logins have failed. Try again in a few seconds."}
	case errors.Is(err, login.ErrCertificate):
		return &refusal{http.StatusForbidden, certificateText}
	case errors.Is(err, login.ErrForeignHost):
		return &refusal{http.StatusForbidden, hostText}
	case errors.Is(err, resp.ErrProtected):
		return &refusal{http.StatusForbidden, protectedText}
	}
	return &refusal{http.StatusUnauthorized, "The user or the password is wrong, or the user is turned off."}
}

// sessionReply tells the page what it may ask for.
type sessionReply struct {
	Starting    bool   `json:"starting"`
	LoginNeeded bool   `json:"login_needed"`
	OpenDefault bool   `json:"open_default"` // as in visitor
	Local       bool   `json:"local"`        // the request comes from this machine
	User        string `json:"user,omitempty"`
	SomeKeys    bool   `json:"some_keys"`         // the user may not read all keys
	Refusal     string `json:"refusal,omitempty"` // why keys and clients are not shown
}

func (c *Console) session(r *http.Request) (any, *refusal) {
	v := c.visitorOf(r, time.Now())
	reply := sessionReply{LoginNeeded: v.loginNeeded, OpenDefault: v.openDefault, Local: c.node.Gate.IsLocal(r)}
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
	user, err := c.node.Gate.LogIn(r, given.User, given.Password)
	if err != nil {
		return nil, loginRefusal(err)
	}
	return map[string]string{"token": c.sessions.open(user, time.Now())}, nil
}

func (c *Console) logOut(r *http.Request) (any, *refusal) {
	c.sessions.close(r.Header.Get(header))
	return struct{}{}, nil
}
