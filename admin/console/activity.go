package console

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/admin/adminhttp"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
)

// maxFilterBytes is more than the page's field can send.
const maxFilterBytes = 1024

func (c *Console) activity(r *http.Request) (any, *refusal) {
	v := c.visitorOf(r, time.Now())
	if v.refused != nil {
		return nil, v.refused
	}
	filter, err := adminapi.ParseText(r.URL.Query().Get("clients"))
	if err != nil || len(filter) > maxFilterBytes {
		return nil, &refusal{http.StatusBadRequest, "The filter of clients is too long or malformed."}
	}
	var a adminapi.Activity
	if len(filter) > 0 && v.login.May("client", "list") { // even the number of matches would reveal names
		a = c.node.API.FilteredActivity(filter)
	} else {
		a = c.node.API.Activity(r.Context())
	}
	a = adminhttp.ActivityFor(v.login, a)
	// This is stricter than SLOWLOG GET, which shows the keys of all users.
	if !v.login.MayReadAll() {
		a.Slow = slices.DeleteFunc(slices.Clone(a.Slow), func(s adminapi.SlowCommand) bool { return !readsAllKeysOf(v.login, s) })
	}
	return a, nil
}

// readsAllKeysOf reports whether the log has keys of a command, and the user may read all of them. Commands without keys, scripts, SORT and
// MIGRATE may name keys in other arguments, so they never pass. Neither does a command with a key that the log has cut.
func readsAllKeysOf(user *server.Login, s adminapi.SlowCommand) bool {
	if len(s.Args) == 0 {
		return false
	}
	args := make([][]byte, len(s.Args))
	for i, arg := range s.Args {
		args[i] = arg
	}
	command := resp.Lookup(strings.ToLower(string(args[0])))
	if command == nil || command.Categories&resp.CatScripting != 0 || slices.Contains([]string{"sort", "sort_ro", "migrate"}, command.Name) {
		return false
	}
	if s.OmittedArgs > 0 {
		if command.Is(resp.MovableKeys) {
			return false // its keys cannot be found without all arguments
		}
		args = append(args, nil) // or the last logged key of BLPOP would pass for its timeout
	}
	keys, malformed := command.KeyRefs(args)
	keys = slices.DeleteFunc(keys, func(k resp.KeyRef) bool { return k.Pos >= len(s.Args) })
	return malformed == "" && len(keys) > 0 && !slices.ContainsFunc(keys, func(k resp.KeyRef) bool {
		return s.OmittedBytes[k.Pos] > 0 || !user.MayReadIn(uint8(s.DB), args[k.Pos])
	})
}
