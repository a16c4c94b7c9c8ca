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

func (c *Console) activity(r *http.Request) (any, *refusal) {
	v := c.visitorOf(r, time.Now())
	if v.refused != nil {
		return nil, v.refused
	}
	a := adminhttp.ActivityFor(v.login, c.node.API.Activity(r.Context()))
	// This is stricter than SLOWLOG GET, which shows the keys of all users.
	if !v.login.MayReadAll() {
		a.Slow = slices.DeleteFunc(slices.Clone(a.Slow), func(s adminapi.SlowCommand) bool { return !readsAllKeysOf(v.login, s) })
	}
	return a, nil
}

// readsAllKeysOf reports whether a command has keys, and the user may read all of them. Commands without keys, scripts, SORT and MIGRATE
// may name keys in other arguments, so they never pass. Neither does a command with a key that the log has cut.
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
	if command.Is(resp.MovableKeys) && strings.HasSuffix(string(args[len(args)-1]), " more arguments)") {
		return false // its keys cannot be found without all arguments
	}
	keys, malformed := command.KeyRefs(args)
	return malformed == "" && len(keys) > 0 && !slices.ContainsFunc(keys, func(k resp.KeyRef) bool {
		name := args[k.Pos]
		return strings.HasSuffix(string(name), " more bytes)") || !user.MayReadIn(uint8(s.DB), name)
	})
}
