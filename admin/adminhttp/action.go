package adminhttp

import (
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/server/actionlog"
)

// ownerName stands for the user of a request with the admin token. No user has a space in its name.
const ownerName = "admin token"

// action is the line of an admin command in the action log, while the command runs. It learns the outcome from the status of the reply.
//
// The line does not copy the text of an error reply, because that can quote the request.
type action struct {
	http.ResponseWriter
	entry actionlog.Entry
	// onlyAsks says that the request has changed nothing, and needs no line.
	onlyAsks bool
}

type actionKey struct{}

// logged runs the handler of a POST, and then writes its line. The handler finds the line with actionOf.
func (api *API) logged(w http.ResponseWriter, r *http.Request, next http.HandlerFunc) {
	name := "admin " + strings.TrimPrefix(r.URL.Path, "/admin/") // only the paths of routes get here
	a := &action{ResponseWriter: w, entry: actionlog.Entry{Client: r.RemoteAddr, Action: name, Outcome: actionlog.OK}}
	next(a, r.WithContext(context.WithValue(r.Context(), actionKey{}, a)))
	if !a.onlyAsks {
		actionlog.Write(api.node.Log, a.entry)
	}
}

// actionOf returns the line of a request. REQUIRES: the request has passed API.logged.
func actionOf(r *http.Request) *action { return r.Context().Value(actionKey{}).(*action) }

// WriteHeader notes a failure, unless the handler has set the outcome.
func (a *action) WriteHeader(status int) {
	if status >= http.StatusBadRequest && a.entry.Outcome == actionlog.OK {
		a.end(actionlog.Failed, "status "+strconv.Itoa(status))
	}
	a.ResponseWriter.WriteHeader(status)
}

// Unwrap lets http.ResponseController flush the reply.
func (a *action) Unwrap() http.ResponseWriter { return a.ResponseWriter }

func (a *action) setCaller(c caller) {
	switch {
	case c.owner:
		a.entry.User = ownerName
	case c.user != nil:
		a.entry.User = c.user.Name()
	}
}

// describe shows a request in the line. REQUIRES: the location of a repository in it was accepted, so it has no password.
func (a *action) describe(request any) {
	text, _ := json.Marshal(request)                         // it was decoded from JSON
	a.entry.Details = strings.TrimPrefix(string(text), "{}") // a request without options has no details
}

func (a *action) end(outcome actionlog.Outcome, code string) {
	a.entry.Outcome = outcome
	a.entry.Error = code
}
