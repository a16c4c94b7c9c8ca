package adminhttp

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/admin/login"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/actionlog"
)

// privilege is what a route demands of its caller. The ACL has no rules for routes, so commands of the same power stand for each route.
type privilege struct {
	commands []string
	allData  bool   // it needs the right to read all keys, and a password if any user has one
	refusal  string // the reply to a caller who has not logged in
}

const (
	ownerAdvice     = "run the command on the node's machine with --config and the node's file, or with sudo and without --addr"
	loginAdvice     = "give --password or RONDO_REQUIREPASS, and --user to log in as another user. Or " + ownerAdvice
	loginText       = "this admin command needs the node's requirepass or a user's password: " + loginAdvice
	unconfirmedText = "this node has reached no majority since its start, so its users may be out of date: " + ownerAdvice
	remoteAdvice    = "Without a password, a node accepts admin commands only from its own machine, at 127.0.0.1 and without a proxy"
)

var (
	toOperate = privilege{commands: []string{"cluster|forget"}, refusal: loginText}
	toBackUp  = privilege{commands: []string{"bgsave"}, refusal: loginText}
	toProfile = privilege{commands: []string{"slowlog|get"}, refusal: "profiles need a login: write http://default:PASSWORD@127.0.0.1:PORT/debug/pprof/"}
	// A backup has all keys and the hashes of all passwords, and the caller may be able to read the chosen place.
	toChooseRepository = privilege{
		commands: []string{"bgsave", "sync", "acl|list"}, allData: true,
		refusal: "a repository other than the node's backup.to needs its requirepass or a user's password: " + loginAdvice,
	}
	// A restore replaces all keys and all users. Only ACL SETUSER, which can grant every right, is as powerful.
	toRestore = privilege{
		commands: []string{"acl|setuser"}, allData: true,
		refusal: "a restore needs the node's requirepass or a user's password: " + loginAdvice,
	}
)

var (
	errNoPassword    = errors.New("--user needs that user's password: give --password or RONDO_REQUIREPASS")
	errWrongPassword = errors.New("the password is wrong, or the user is off")
)

// caller is the sender of one request.
type caller struct {
	owner bool          // see login.Gate.IsOwner; the other fields are then zero
	user  *server.Login // nil if err is set
	err   error
	local bool // see login.Gate.IsLocal
	open  bool // the node has neither passwords nor users
}

// callerOf checks the credentials of a request. Call it once, since it counts a wrong password.
func (api *API) callerOf(r *http.Request) caller {
	gate := api.node.Gate
	user, password := adminapi.Credentials(r)
	if user == "" && gate.IsOwner(r, r.Header.Get(adminapi.TokenHeader)) { // a request that names a user has only that user's rights
		return caller{owner: true}
	}
	c := caller{local: gate.IsLocal(r)}
	if user != "" || password != "" {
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
	case c.owner:
		return nil
	case c.err != nil:
		return c.explain(p.refusal)
	case c.user.NoPassword() && !c.local:
		return errors.New(p.refusal + ". " + remoteAdvice)
	case p.allData && c.user.Unconfirmed():
		return errors.New(unconfirmedText)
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
	case errors.Is(c.err, login.ErrCertificate):
		return fmt.Errorf("%w: give --cacert, --cert and --key, or %s", c.err, ownerAdvice)
	case errors.Is(c.err, resp.ErrWrongPass):
		return fmt.Errorf("%w; %s", errWrongPassword, refusal)
	case errors.Is(c.err, resp.ErrProtected), errors.Is(c.err, login.ErrForeignHost):
		return errors.New(refusal + ". " + remoteAdvice)
	}
	return errors.New(refusal)
}

// errNoHeader is returned before a password is checked, so that a web page cannot use up the attempts of its visitor.
var errNoHeader = errors.New("this request needs the header " + adminapi.Header)

// authorize returns the caller of a POST. If the caller lacks the privilege, it replies with an error and returns false.
// REQUIRES: the request has passed API.logged.
func (api *API) authorize(w http.ResponseWriter, r *http.Request, p privilege) (c caller, ok bool) {
	err := errNoHeader
	if r.Header.Get(adminapi.Header) != "" {
		c = api.callerOf(r)
		err = c.check(p)
	}
	actionOf(r).setCaller(c)
	if err != nil {
		actionOf(r).end(actionlog.Denied, "")
	}
	if state, _ := api.progress(); errors.Is(err, login.ErrStarting) && state != adminapi.StateFormed {
		http.Error(w, noRingText(state), http.StatusConflict) // waiting would not help
	} else if err != nil {
		refuse(w, err)
	}
	return c, err == nil
}

// requiring returns a handler that lets only callers with a privilege reach next, and writes the action log.
func (api *API) requiring(p privilege, next http.HandlerFunc) http.HandlerFunc {
	guarded := func(w http.ResponseWriter, r *http.Request) {
		_, ok := api.authorize(w, r, p)
		if ok {
			next(w, r)
		}
	}
	return func(w http.ResponseWriter, r *http.Request) { api.logged(w, r, guarded) }
}

// ShowsUsers reports whether a request may see the names of users. On a node with a password or users, that needs a login.
// A user without a password counts only if ACL USERS would show it the names. Call it once, since it counts a wrong password.
func (api *API) ShowsUsers(r *http.Request) bool {
	if s := api.node.Server(); s != nil && !server.LoginsOf(s).Needed() {
		return true
	}
	c := api.callerOf(r)
	if c.owner || c.err != nil {
		return c.owner
	}
	return !c.user.NoPassword() || c.user.May("acl", "users")
}

// GuardProfiles lets only operators on this machine reach Go's profiles, which can show keys and the command line.
func (api *API) GuardProfiles(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var err error
		switch {
		case !strings.HasPrefix(r.URL.Path, "/debug/"):
		case !api.node.Gate.IsLocal(r):
			err = errors.New("profiles are shown only on the node's own machine: ask 127.0.0.1, without a proxy")
		default:
			err = api.callerOf(r).check(toProfile)
		}
		if err != nil {
			refuse(w, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func refuse(w http.ResponseWriter, err error) {
	status := http.StatusForbidden
	switch {
	case errors.Is(err, login.ErrTooMany):
		status = http.StatusTooManyRequests
	case errors.Is(err, login.ErrStarting):
		status = http.StatusServiceUnavailable
	case errors.Is(err, errWrongPassword):
		w.Header().Set(adminapi.WrongPasswordHeader, "1")
	}
	http.Error(w, err.Error(), status)
}
