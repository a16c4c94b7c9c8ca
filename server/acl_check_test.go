package server

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/resp"
)

const (
	noKey       = "-" + string(resp.ErrNoPermKey)
	noScriptKey = "-ERR The user executing the script can't access at least one of the keys mentioned in the command arguments"
)

// become makes the client the user app, with these rules.
func (c *client) become(rules string) {
	c.t.Helper()
	c.want("OK", strings.Fields("ACL SETUSER app reset on nopass "+rules)...)
	c.want("OK", "AUTH", "app", "x")
}

// pipeline sends commands in one write.
func (c *client) pipeline(lines ...string) {
	var b []byte
	for _, line := range lines {
		b = append(b, encode(strings.Fields(line)...)...)
	}
	c.send(b)
}

// denials returns ACL LOG without ages and clients.
func (c *client) denials() string {
	var all []string
	for _, e := range c.do("ACL", "LOG").Elems {
		all = append(all, fmt.Sprint(e.Elems[1].Int, " ", e.Elems[3].Str, " ", e.Elems[5].Str, " ", e.Elems[7].Str, " ", e.Elems[9].Str))
	}
	return strings.Join(all, ", ")
}

// Commands that Redis 7.0 lacks have no categories to copy. Each must be in those that its flags imply.
func TestCategoriesFollowFlags(t *testing.T) {
	for _, e := range newTable(t).all {
		c := e.cmd
		in := func(all resp.Categories) bool { return c.Categories&all == all }
		switch {
		case c.Is(resp.Admin) && !in(resp.CatAdmin|resp.CatDangerous),
			c.Is(resp.Write) && !in(resp.CatWrite) && !e.at,
			c.Is(resp.ReadOnly) && !in(resp.CatRead) && !e.script,
			c.Is(resp.Fast) != in(resp.CatFast), in(resp.CatFast) == in(resp.CatSlow),
			e.onKeys[plainMode].Parse != nil && !c.HasKeys() && c.Name != "swapdb",
			strings.HasPrefix(c.Name, "config|") && c.Name != "config|help" && !c.Is(resp.Admin):
			t.Errorf("%s has the flags %s and the categories %s", c.Name, c.Flags.Names(), c.Categories.Names())
		}
	}
}

func TestRightsInPipelines(t *testing.T) {
	r := newRig(t)
	c := r.dialForward()
	c.become("+@all -decr %W~w ~n")
	c.pipeline("INCR n", "INCR n", "DECR n", "INCR n", "SET w 1", "SET w 2 GET", "SET x 1", "SET x 1", "ACL SETUSER app -incr", "INCR n", "AT ONE GET w")
	for _, reply := range []string{":1", ":2", "-" + string(resp.NoPermCommand("decr")), ":3", "OK", noKey, noKey, noKey, "OK", "-" + string(resp.NoPermCommand("incr")), noKey} {
		c.next(reply)
	}
	c.want(`"This user has no permissions to access the 'w' key"`, "ACL", "DRYRUN", "app", "AT", "ONE", "GET", "w")
	for name, want := range map[string]string{"cmd": "2", "key": "4", "channel": "0"} {
		if got := c.info("acl_access_denied_" + name); got != want {
			t.Errorf("denials of %s: %s, want %s", name, got, want)
		}
	}
}

func TestTransactionChangesItsOwnRights(t *testing.T) {
	r := newRig(t)
	c := r.dialForward()
	c.want("OK", "ACL", "SETUSER", "app", "on", "nopass", "+@all", "~a")
	c.queue([]string{"SET", "b", "1"}, []string{"AUTH", "app", "x"}, []string{"SET", "b", "2"}, []string{"SET", "a", "2"},
		[]string{"EVAL", "return redis.acl_check_cmd('get', 'b')", "0"}, []string{"EVAL", "return redis.pcall('get', 'b')", "1", "a"})
	c.want("[OK OK -"+string(resp.RightsChanged("touch the specified keys"))+" OK nil "+noScriptKey+"]", "EXEC")
}

func TestRightsAfterAWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		admin, c := r.dialForward(), r.dialForward()
		for _, x := range []struct{ before, waits, wakes string }{
			{"PING", "BLPOP k 0", "RPUSH k a"},
			{"PING", "XREAD BLOCK 0 STREAMS k $", "XADD k * f v"},
			{"CLIENT PAUSE 100000 WRITE", "SET k v", "CLIENT UNPAUSE"},
		} {
			admin.do("DEL", "k")
			admin.do(strings.Fields(x.before)...)
			c.become("+@all ~k")
			c.pipeline(x.waits, "TYPE k")
			eventually(t, x.waits+" waits", func() bool { return admin.info("blocked_clients") == "1" })
			admin.want("OK", "ACL", "SETUSER", "app", "resetkeys")
			admin.do(strings.Fields(x.wakes)...)
			c.next(noKey)
			c.next(noKey)
		}
	})
}

func TestSubscribersLoseChannels(t *testing.T) {
	r := newRig(t)
	admin := r.dialForward()
	for _, x := range []struct {
		subscribe, change string
		stays             bool
	}{
		{"SUBSCRIBE c1", "&c1", true}, {"SUBSCRIBE c1", "(&c?)", true}, {"SUBSCRIBE c1", "&c2", false}, {"SSUBSCRIBE c1", "&c2", false},
		{"PSUBSCRIBE c*", "&c*", true}, {"PSUBSCRIBE c*", "&c**", false},
	} {
		c := r.dialForward()
		c.become("+@all &c*")
		c.do(strings.Fields(x.subscribe)...)
		admin.want("OK", "ACL", "SETUSER", "app", "resetchannels", x.change)
		if x.stays {
			c.want(`["pong" ""]`, "PING")
		} else {
			c.wantEnd()
		}
	}
}

func TestFunctionsHaveTheRightsOfTheirCaller(t *testing.T) {
	hereAndElsewhere(t, func(c *client, _ *rig, tag string) {
		c.do("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('run', function(_, args) return redis.pcall(unpack(args)) end)")
		c.become("+@all -del ~" + tag + "a*")
		c.want("OK", "FCALL", "run", "1", tag+"a", "set", tag+"a1", "v")
		c.want(noScriptKey, "FCALL", "run", "1", tag+"a", "set", tag+"b", "v")
		c.want(noScriptKey, "FCALL", "run", "1", tag+"a", "get", tag+"b")
		c.want("-ERR The user executing the script can't run this command or subcommand", "FCALL", "run", "1", tag+"a", "del", tag+"a")
		c.want("-"+string(resp.SortDenied("GET")), "FCALL", "run", "1", tag+"a", "sort", tag+"a", "get\x00", tag+"*")
		c.do("AUTH", "nobody", "secret")
		if got, want := c.denials(), "1 auth toplevel AUTH nobody, 1 command lua del app, 2 key lua "+tag+"b app"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestRightsOutliveThePrimary(t *testing.T) {
	t.Parallel()
	for _, d := range deaths {
		runVirtual(t, d.name, func(t *testing.T) {
			f := newFailover(t, 2)
			f.c.want("OK", "ACL", "SETUSER", "app", "reset", "on", "nopass", "+@all", "~k")
			f.c.want("OK", "AUTH", "app", "x")
			f.dies(d, nil, "EVAL redis.call('set','k','v')return(redis.pcall('set','{k}other','v')) 1 k")
			f.c.next("-ERR The user executing the script can't access at least one of the keys mentioned in the command arguments")
			f.other.want(`["v" nil]`, "MGET", "k", "{k}other")
		})
	}
}

func TestDefaultUserIsLikeOthers(t *testing.T) {
	r := newRig(t)
	admin := r.dialForward()
	admin.become("+@all")
	admin.want("OK", "ACL", "SETUSER", "default", ">one", ">two", "-set")
	for _, password := range []string{"one", "two"} {
		c := r.dialForward()
		c.want("-NOAUTH Authentication required.", "GET", "k")
		c.want("OK", "AUTH", password)
		c.want("-"+string(resp.NoPermCommand("set")), "SET", "k", "v")
	}
}

func TestPasswordsAreNotShown(t *testing.T) {
	r := newRig(t, func(o *Options) { o.Settings.SlowlogSlowerThan = 0 })
	c := r.dialForward()
	for _, line := range []string{"ACL SETUSER u on >secret", "ACL DRYRUN u AUTH secret", "AUTH u secret2", "HELLO 2 AUTH u secret2", "CONFIG SET users secret"} {
		c.do(strings.Fields(line)...)
	}
	for _, line := range []string{"SLOWLOG GET 100", "ACL LOG", "ACL LIST"} {
		if got := show(c.do(strings.Fields(line)...)); strings.Contains(got, "secret") || got == "[]" {
			t.Errorf("%s: %s", line, got)
		}
	}
}
