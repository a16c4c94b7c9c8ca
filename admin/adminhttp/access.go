package adminhttp

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/admin/login"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
)

// privilege is what a route demands of its caller. The ACL has no rules for routes, so commands of the same power stand for each route.
type privilege struct {
	commands []string
	allData  bool   // it needs the right to read all keys, and a login even from this machine
	refusal  string // the reply to a caller who has not logged in
}

const (
	loginAdvice = "give --password, --config or RONDO_REQUIREPASS, and --user to log in as another user"
	remoteText  = "admin commands from another machine need the node's requirepass or a user's password, and so do commands through a proxy: " +
		loginAdvice + ". A node without passwords accepts them only from its own machine, at 127.0.0.1"
)

var (
	toOperate = privilege{commands: []string{"cluster|forget"}, refusal: remoteText}
	toBackUp  = privilege{commands: []string{"bgsave"}, refusal: remoteText}
	// A backup has all keys and the hashes of all passwords, and the caller may be able to read the chosen place.
	toChooseRepository = privilege{
		commands: []string{"bgsave", "sync", "acl|list"}, allData: true,
		refusal: "a repository other than the node's backup.to needs its requirepass or a user's password, even from this machine: " + loginAdvice,
	}
	// A restore replaces all keys and all users. Only ACL SETUSER, which can grant every right, is as powerful.
	toRestore = privilege{
		commands: []string{"acl|setuser"}, allData: true,
		refusal: "a restore needs the node's requirepass or a user's password, even from this machine: " + loginAdvice,
	}
)

var errNoPassword = errors.New("--user needs that user's password: give --password or RONDO_REQUIREPASS")

// caller is the sender of one request.
type caller struct {
	user  *server.Login // nil exactly if err is set
	err   error
	named bool // the request names its user, so that only this user's rights count
	local bool // see login.Gate.IsLocal
	open  bool // the node has neither passwords nor users
}

// callerOf checks the credentials of a request. Call it once, since it counts a wrong password.
func (api *API) callerOf(r *http.Request) caller {
	gate := api.node.Gate
	user, password := adminapi.Credentials(r)
	c := caller{named: user != "", local: gate.IsLocal(r)}
	if c.named || password != "" {
		c.user, c.err = gate.LogIn(r, user, password)
	} else {
		c.user, c.err = gate.Default(r)
	}
	if password == "" && errors.Is(c.err, resp.ErrWrongPass) {
		c.err = errNoPassword
	}
	c.open = c.err == nil && !server.LoginsOf(api.node.Server()).Needed()
	return c
}

// check returns nil if the caller has a privilege.
func (c caller) check(p privilege) error {
	switch {
	case c.local && !c.named && !p.allData:
		return nil
	case c.err != nil:
		return c.explain(p.refusal)
	case c.user.NoPassword() && !c.local:
		return errors.New(p.refusal)
	case c.user.NoPassword() && p.allData && !c.open:
		return errors.New(p.refusal + ". If no administrator has a password yet, create a user: redis-cli ACL SETUSER admin on '>PASSWORD' '~*' +@all")
	}
	for _, command := range p.commands {
		allowed := c.user.Authorize(command)
		if !allowed {
			return fmt.Errorf("this admin command needs the right to run %s, which the user %q lacks: choose another user with --user", command, c.user.Name())
		}
	}
	if p.allData && !c.user.MayReadAll() {
		return fmt.Errorf("this admin command needs the right to read all keys, which the user %q lacks: choose another user with --user", c.user.Name())
	}
	return nil
}

// explain returns the reply to a failed login. refusal says why the route needs a login.
func (c caller) explain(refusal string) error {
	switch {
	case errors.Is(c.err, login.ErrTooMany), errors.Is(c.err, login.ErrStarting), errors.Is(c.err, errNoPassword):
		return c.err
	case errors.Is(c.err, resp.ErrWrongPass):
		return errors.New("the password is wrong, or the user is off; " + refusal)
	}
	return errors.New(refusal)
}

// errNoHeader is returned before a password is checked, so that a web page cannot use up the attempts of its visitor.
var errNoHeader = errors.New("this request needs the header " + adminapi.Header)

// authorize returns the caller of a POST. If the caller lacks the privilege, it replies with an error and returns false.
func (api *API) authorize(w http.ResponseWriter, r *http.Request, p privilege) (c caller, ok bool) {
	err := errNoHeader
	if r.Header.Get(adminapi.Header) != "" {
		c = api.callerOf(r)
		err = c.check(p)
	}
	if err != nil {
		refuse(w, err)
	}
	return c, err == nil
}

// requiring returns a handler that lets only callers with a privilege reach next.
func (api *API) requiring(p privilege, next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_, ok := api.authorize(w, r, p)
		if ok {
			next(w, r)
		}
	}
}

func refuse(w http.ResponseWriter, err error) {
	status := http.StatusForbidden
	switch {
	case errors.Is(err, login.ErrTooMany):
		status = http.StatusTooManyRequests
	case errors.Is(err, login.ErrStarting):
		status = http.StatusServiceUnavailable
	}
	http.Error(w, err.Error(), status)
}
