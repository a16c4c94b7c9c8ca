package client_test

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/acl"
	"github.com/rondokv/rondo/server/rights"
	"github.com/rondokv/rondo/test/servertest"
)

func TestUsers(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	sum := sha256.Sum256([]byte("secret"))
	hash := hex.EncodeToString(sum[:])
	for _, s := range []struct {
		reply string
		words []string
	}{
		{`"default"`, []string{"ACL", "WHOAMI"}},
		{`["user default on nopass ~* &* +@all"]`, []string{"ACL", "LIST"}},
		{"OK", []string{"ACL", "SETUSER", "app", "on", ">secret", "allkeys", "+@all", "level=READ", "ONE", "WRITE", "quorum"}},
		{"OK", []string{"ACL", "SETUSER", "bob", "on", "#" + hash, "level=READ ONE", "WRITE", "ALL/SLOPPY", "allchannels"}},
		{`["app" "bob" "default"]`, []string{"ACL", "USERS"}},
		{`["user app on #` + hash + ` ~* resetchannels +@all level=READ ONE WRITE QUORUM" "user bob on #` + hash +
			` &* -@all level=READ ONE WRITE ALL/SLOPPY" "user default on nopass ~* &* +@all"]`, []string{"ACL", "LIST"}},
		{`["flags" ["on"] "passwords" ["` + hash + `"] "commands" "+@all" "keys" "~*" "channels" "" "selectors" [] "level" "READ ONE WRITE QUORUM"]`, []string{"ACL", "GETUSER", "app"}},
		{"nil", []string{"ACL", "GETUSER", "nosuch"}},
		{"OK", []string{"ACL", "SETUSER", "app", "level=ONE"}},
		{"OK", []string{"ACL", "SETUSER", "bob", "level="}},
		{"OK", []string{"ACL", "SETUSER", "default", "level=ONE"}},
		{"-WRONGPASS invalid username-password pair or user is disabled.", []string{"AUTH", "app", "wrong"}},
		{"-WRONGPASS invalid username-password pair or user is disabled.", []string{"AUTH", "nosuch", "secret"}},
		{"OK", []string{"AUTH", "app", "secret"}},
		{`"app"`, []string{"ACL", "WHOAMI"}},
		{"OK", []string{"SET", "k", "v"}},
		{"OK", []string{"AUTH", "bob", "secret"}},
		{"-NOPERM this user has no permissions to run the 'get' command", []string{"GET", "k"}},
		{"-NOPERM this user has no permissions to run the 'acl|whoami' command", []string{"ACL", "WHOAMI"}},
		{"OK", []string{"AUTH", "default", ""}},
		{"OK", []string{"ACL", "SETUSER", "bob", "+@all"}},
		{"OK", []string{"AUTH", "bob", "secret"}},
		{"PONG", []string{"PING"}},
		{"-NOPERM this user has no permissions to access one of the keys used as arguments", []string{"GET", "k"}},
		{"-NOPERM this user has no permissions to access one of the keys used as arguments", []string{"AT", "ONE", "GET", "k"}},
		{"OK", []string{"ACL", "SETUSER", "bob", "~*"}},
		{`"v"`, []string{"GET", "k"}}, // the change applies at once
		{"OK", []string{"ACL", "SETUSER", "bob", "<secret"}},
		{"-WRONGPASS invalid username-password pair or user is disabled.", []string{"AUTH", "bob", "secret"}},
		{"OK", []string{"ACL", "SETUSER", "bob", "nopass", "off"}},
		{"-WRONGPASS invalid username-password pair or user is disabled.", []string{"HELLO", "3", "AUTH", "bob", "x"}},
		{":1", []string{"ACL", "DELUSER", "app", "nosuch"}},
		{"-ERR The 'default' user cannot be removed", []string{"ACL", "DELUSER", "bob", "default"}},
	} {
		c.Want(s.reply, s.words...)
	}
	if n := c.Info("acl_access_denied_auth"); n != "4" {
		t.Errorf("%s refusals counted, want 4", n)
	}
	if got := len(c.Do("ACL", "GENPASS").Str); got != 64 {
		t.Errorf("a password of %d digits", got)
	}
	if got := len(c.Do("ACL", "GENPASS", "9").Str); got != 3 {
		t.Errorf("nine bits in %d digits", got)
	}
}

// A wrong modifier is refused, and the whole command changes nothing.
func TestModifiersRefused(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	c.Want("OK", "ACL", "SETUSER", "u", "on", ">secret")
	before := servertest.Show(c.Do("ACL", "LIST"))
	for _, words := range []string{"+nosuch", "-select|0", "~a b", "%X~a", "&a b", "(on)", "foo", "+@nosuch", "on\x01", "level=ONE TWO", "level=most",
		"level=READ", "level=LINEAR/SLOPPY", "#12", "!12", "<nosuch", "#" + strings.Repeat("A", 64)} {
		got := servertest.Show(c.Do("ACL", "SETUSER", "u", "off", "nopass", words))
		if !strings.HasPrefix(got, "-ERR Error in ACL SETUSER modifier '"+words+"': ") {
			t.Errorf("%s: %s", words, got)
		}
	}
	c.Want("-ERR Usernames can't contain spaces or null characters", "ACL", "SETUSER", "a b", "on")
	for _, words := range []string{"LOAD", "SAVE"} {
		if got := servertest.Show(c.Do(append([]string{"ACL"}, strings.Fields(words)...)...)); !strings.HasPrefix(got, "-ERR ACL "+strings.Fields(words)[0]+" is not supported by Rondo: ") {
			t.Errorf("%s: %s", words, got)
		}
	}
	if after := servertest.Show(c.Do("ACL", "LIST")); after != before {
		t.Errorf("before %s\nafter  %s", before, after)
	}
}

// If the default user is off, clients must send AUTH, as with a password. When a user is deleted, its connections are closed.
func TestUsersComeAndGo(t *testing.T) {
	r := servertest.NewServer(t, func(o *server.Options) {
		o.Users = []acl.User{{Name: "default", Off: true, NoPass: true, Rights: rights.All()}, {Name: "app", NoPass: true, Rights: rights.All()}}
	})
	c := r.DialCluster()
	c.Want("-NOAUTH Authentication required.", "GET", "k")
	c.Want("-WRONGPASS invalid username-password pair or user is disabled.", "AUTH", "default", "x")
	c.Want("OK", "AUTH", "app", "x")
	c.Want("nil", "GET", "k")
	if got := c.Do("CLIENT", "LIST").Str; !strings.Contains(got, " user=app ") {
		t.Errorf("CLIENT LIST: %s", got)
	}
	other := r.DialCluster()
	other.Want("OK", "AUTH", "app", "x")
	c.Want("OK", "ACL", "SETUSER", "ops", "on", "nopass", "~*", "+@all")
	c.Want("OK", "AUTH", "ops", "x")
	c.Want("-ERR No such user 'nosuch'", "CLIENT", "KILL", "USER", "nosuch")
	c.Want(":1", "ACL", "DELUSER", "app")
	other.WantEnd()
	c.Want("RESET", "RESET")
	c.Want("-NOAUTH Authentication required.", "GET", "k")
}

const (
	noKey       = "-" + string(resp.ErrNoPermKey)
	noScriptKey = "-ERR The user executing the script can't access at least one of the keys mentioned in the command arguments"
)

// become makes the client the user app, with these rules.
func become(c *servertest.Client, rules string) {
	c.T.Helper()
	c.Want("OK", strings.Fields("ACL SETUSER app reset on nopass "+rules)...)
	c.Want("OK", "AUTH", "app", "x")
}

// pipeline sends commands in one write.
func pipeline(c *servertest.Client, lines ...string) {
	var b []byte
	for _, line := range lines {
		b = append(b, servertest.Encode(strings.Fields(line)...)...)
	}
	c.Send(b)
}

// denials returns ACL LOG without ages and clients.
func denials(c *servertest.Client) string {
	var all []string
	for _, e := range c.Do("ACL", "LOG").Elems {
		all = append(all, fmt.Sprint(e.Elems[1].Int, " ", e.Elems[3].Str, " ", e.Elems[5].Str, " ", e.Elems[7].Str, " ", e.Elems[9].Str))
	}
	return strings.Join(all, ", ")
}

func TestRightsInPipelines(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	become(c, "+@all -decr %W~w ~n")
	pipeline(c, "INCR n", "INCR n", "DECR n", "INCR n", "SET w 1", "SET w 2 GET", "SET x 1", "SET x 1", "ACL SETUSER app -incr", "INCR n", "AT ONE GET w")
	for _, reply := range []string{":1", ":2", "-" + string(resp.NoPermCommand("decr")), ":3", "OK", noKey, noKey, noKey, "OK", "-" + string(resp.NoPermCommand("incr")), noKey} {
		c.Next(reply)
	}
	c.Want(`"This user has no permissions to access the 'w' key"`, "ACL", "DRYRUN", "app", "AT", "ONE", "GET", "w")
	for name, want := range map[string]string{"cmd": "2", "key": "4", "channel": "0"} {
		if got := c.Info("acl_access_denied_" + name); got != want {
			t.Errorf("denials of %s: %s, want %s", name, got, want)
		}
	}
}

func TestTransactionChangesItsOwnRights(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	c.Want("OK", "ACL", "SETUSER", "app", "on", "nopass", "+@all", "~a")
	c.Queue([]string{"SET", "b", "1"}, []string{"AUTH", "app", "x"}, []string{"SET", "b", "2"}, []string{"SET", "a", "2"},
		[]string{"EVAL", "return redis.acl_check_cmd('get', 'b')", "0"}, []string{"EVAL", "return redis.pcall('get', 'b')", "1", "a"})
	c.Want("[OK OK -"+string(resp.RightsChanged("touch the specified keys"))+" OK nil "+noScriptKey+"]", "EXEC")
}

func TestRightsAfterAWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t)
		admin, c := r.DialForward(), r.DialForward()
		for _, x := range []struct{ before, waits, wakes string }{
			{"PING", "BLPOP k 0", "RPUSH k a"},
			{"PING", "XREAD BLOCK 0 STREAMS k $", "XADD k * f v"},
			{"CLIENT PAUSE 100000 WRITE", "SET k v", "CLIENT UNPAUSE"},
		} {
			admin.Do("DEL", "k")
			admin.Do(strings.Fields(x.before)...)
			become(c, "+@all ~k")
			pipeline(c, x.waits, "TYPE k")
			servertest.Eventually(t, x.waits+" waits", func() bool { return admin.Info("blocked_clients") == "1" })
			admin.Want("OK", "ACL", "SETUSER", "app", "resetkeys")
			admin.Do(strings.Fields(x.wakes)...)
			c.Next(noKey)
			c.Next(noKey)
		}
	})
}

func TestSubscribersLoseChannels(t *testing.T) {
	r := servertest.NewServer(t)
	admin := r.DialForward()
	for _, x := range []struct {
		subscribe, change string
		stays             bool
	}{
		{"SUBSCRIBE c1", "&c1", true}, {"SUBSCRIBE c1", "(&c?)", true}, {"SUBSCRIBE c1", "&c2", false}, {"SSUBSCRIBE c1", "&c2", false},
		{"PSUBSCRIBE c*", "&c*", true}, {"PSUBSCRIBE c*", "&c**", false},
	} {
		c := r.DialForward()
		become(c, "+@all &c*")
		c.Do(strings.Fields(x.subscribe)...)
		admin.Want("OK", "ACL", "SETUSER", "app", "resetchannels", x.change)
		if x.stays {
			c.Want(`["pong" ""]`, "PING")
		} else {
			c.WantEnd()
		}
	}
}

func TestFunctionsHaveTheRightsOfTheirCaller(t *testing.T) {
	servertest.StandaloneAndForwarded(t, func(c *servertest.Client, _ *servertest.Server, tag string) {
		c.Do("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('run', function(_, args) return redis.pcall(unpack(args)) end)")
		become(c, "+@all -del ~"+tag+"a*")
		c.Want("OK", "FCALL", "run", "1", tag+"a", "set", tag+"a1", "v")
		c.Want(noScriptKey, "FCALL", "run", "1", tag+"a", "set", tag+"b", "v")
		c.Want(noScriptKey, "FCALL", "run", "1", tag+"a", "get", tag+"b")
		c.Want("-ERR The user executing the script can't run this command or subcommand", "FCALL", "run", "1", tag+"a", "del", tag+"a")
		c.Want("-"+string(resp.SortDenied("GET")), "FCALL", "run", "1", tag+"a", "sort", tag+"a", "get\x00", tag+"*")
		c.Do("AUTH", "nobody", "secret")
		if got, want := denials(c), "1 auth toplevel AUTH nobody, 1 command lua del app, 2 key lua "+tag+"b app"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestDefaultUserIsLikeOthers(t *testing.T) {
	r := servertest.NewServer(t)
	admin := r.DialForward()
	become(admin, "+@all")
	admin.Want("OK", "ACL", "SETUSER", "default", ">one", ">two", "-set")
	for _, password := range []string{"one", "two"} {
		c := r.DialForward()
		c.Want("-NOAUTH Authentication required.", "GET", "k")
		c.Want("OK", "AUTH", password)
		c.Want("-"+string(resp.NoPermCommand("set")), "SET", "k", "v")
	}
}

func TestPasswordsAreNotShown(t *testing.T) {
	r := servertest.NewServer(t, func(o *server.Options) { o.Settings.SlowlogSlowerThan = 0 })
	c := r.DialForward()
	for _, line := range []string{"ACL SETUSER u on >secret", "ACL DRYRUN u AUTH secret", "AUTH u secret2", "HELLO 2 AUTH u secret2", "CONFIG SET users secret"} {
		c.Do(strings.Fields(line)...)
	}
	for _, line := range []string{"SLOWLOG GET 100", "ACL LOG", "ACL LIST"} {
		if got := servertest.Show(c.Do(strings.Fields(line)...)); strings.Contains(got, "secret") || got == "[]" {
			t.Errorf("%s: %s", line, got)
		}
	}
}

func TestRightsCoverTheKeyOfALaterSubcommand(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	c.Want("OK", "ACL", "SETUSER", "j", "on", ">p", "~a*", "+json.debug|memory", "+eval")
	c.Want("OK", "ACL", "DRYRUN", "j", "JSON.DEBUG", "MEMORY", "a")
	if got := servertest.Show(c.Do("ACL", "DRYRUN", "j", "JSON.DEBUG", "MEMORY", "b")); !strings.Contains(got, "the 'b' key") {
		t.Errorf("dry run on a forbidden key: %s", got)
	}
	c.Want("OK", "AUTH", "j", "p")
	for key, refused := range map[string]bool{"a": false, "b": true} {
		if got := c.Do("EVAL", "return redis.call('JSON.DEBUG', 'MEMORY', ARGV[1])", "0", key); got.IsError() != refused {
			t.Errorf("script on %s: %s", key, servertest.Show(got))
		}
	}
}
