package server_test

import (
	"context"
	"crypto/tls"
	"errors"
	"strings"
	"testing"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/test/servertest"
)

const hereAddr, farAddr = "127.0.0.1:5000", "192.0.2.7:5000"

func mustLogIn(t *testing.T, r *servertest.Server, user, password string) *server.Login {
	t.Helper()
	l, err := server.LoginsOf(r.Srv).LogIn(hereAddr, user, password)
	if err != nil {
		t.Fatalf("log in as %s: %v", user, err)
	}
	return l
}

func TestLoginRunsOnlyReadsThatItsUserMayRun(t *testing.T) {
	r := servertest.NewServer(t, func(o *server.Options) { o.TLS = &conn.TLSOptions{Config: new(tls.Config)} })
	c := r.DialForward()
	c.Want("OK", "ACL", "SETUSER", "app", "on", ">secret", "~app:*", "+@all", "-strlen")
	c.Want("OK", "SELECT", "3")
	c.Want("OK", "MSET", "app:1", "one", "other", "two", "app:big", strings.Repeat("x", server.LocalReplyBytes))
	l := mustLogIn(t, r, "app", "secret")
	for _, x := range []struct {
		db         int
		line, want string
	}{
		{3, "GET app:1", "one"},
		{0, "EXISTS app:1", "0"},
		{16, "GET app:1", "out of range"},
		{3, "OBJECT ENCODING app:1", "embstr"},
		{3, "KEYINFO app:1", "home_replicas"},
		{3, "GET other", "NOPERM"},
		{3, "STRLEN app:1", "NOPERM"},
		{3, "GET", "wrong number"},
		{3, "GET app:big", "too long"},
		{3, "GETRANGE app:big 0 2", "xxx"},
		{3, "DEL app:1", "only read-only"},
		{3, "AT ONE DEL app:1", "only read-only"},
		{3, "XREAD BLOCK 0 STREAMS app:s $", "only read-only"},
		{3, "EVAL_RO return 0", "only read-only"},
		{3, "MONITOR", "only read-only"},
		{3, "NOSUCH", "only read-only"},
		{3, "", "only read-only"},
		{3, "GET app:1", "one"},
	} {
		if got := string(l.Do(t.Context(), x.db, strings.Fields(x.line)...).AppendTo(nil, 3)); !strings.Contains(got, x.want) {
			t.Errorf("%s in database %d: got %.80q, want %s", x.line, x.db, got, x.want)
		}
	}
	if n := r.Srv.InfoSources().Totals.DeniedKey.Load() + r.Srv.InfoSources().Totals.DeniedCommand.Load(); n != 2 {
		t.Errorf("%d denials were counted, want 2", n)
	}
	if n := r.Srv.Sessions().Count(); n != 1 {
		t.Errorf("%d sessions are left, want 1", n)
	}

	c.Want("OK", "CLIENT", "PAUSE", "600000")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if got := l.Do(ctx, 3, "GET", "app:1"); got.Str != string(server.ErrNotAnswered) {
		t.Errorf("during a pause: got %s", servertest.Show(got))
	}
}

func TestLoginAnswersQuestionsAboutRights(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	for _, x := range []struct {
		rules                      string
		slowlog, list, key, anyKey bool
	}{
		{"~* +@all", true, true, true, true},
		{"~app:* +@all -@admin", false, false, true, false},
		{"~app:* +hgetall +slowlog|get", true, false, true, false},
		{"%W~* +@all", true, true, false, false},
		{"~* +set +client|list", false, true, false, false},
		{"~* +set (~x:* +get)", false, false, false, false},
	} {
		c.Want("OK", append([]string{"ACL", "SETUSER", "app", "reset", "on", ">secret"}, strings.Fields(x.rules)...)...)
		l := mustLogIn(t, r, "app", "secret")
		got := [...]bool{l.May("SLOWLOG", "GET"), l.May("client", "list"), l.MayReadIn(0, []byte("app:1")), l.MayReadAll()}
		if want := [...]bool{x.slowlog, x.list, x.key, x.anyKey}; got != want {
			t.Errorf("%s: got %v, want %v", x.rules, got, want)
		}
	}
	if log := c.Do("ACL", "LOG"); len(log.Elems) != 0 {
		t.Errorf("the questions were logged: %s", servertest.Show(log))
	}
}

func TestLoginEndsWithItsPassword(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	for changes, valid := range map[string]bool{
		"SETUSER app >another -set":                   true,
		"SETUSER app off":                             false,
		"SETUSER app <secret >new":                    false,
		"DELUSER app":                                 false,
		"DELUSER app;SETUSER app on >secret ~* +@all": false,
	} {
		c.Want("OK", "ACL", "SETUSER", "app", "reset", "on", ">secret", "~*", "+@all")
		l := mustLogIn(t, r, "app", "secret")
		for change := range strings.SplitSeq(changes, ";") {
			c.Do(strings.Fields("ACL " + change)...)
		}
		if runs := !l.Do(t.Context(), 0, "GET", "k").IsError(); runs != valid || l.Valid() != valid || l.May("get", "k") != valid {
			t.Errorf("after %s: runs commands: %v, valid: %v, want %v", changes, runs, l.Valid(), valid)
		}
		c.Want("OK", "ACL", "SETUSER", "app", "on", ">secret")
		if l.Valid() != valid {
			t.Errorf("after %s the login has come back", changes)
		}
	}
}

func TestLoginsFollowTheDefaultUserAndProtectedMode(t *testing.T) {
	r := servertest.NewServer(t)
	c, logins := r.DialForward(), server.LoginsOf(r.Srv)
	open, err := logins.Default(hereAddr)
	if err != nil || logins.Needed() || !open.NoPassword() {
		t.Fatalf("without users: %v, needed: %v", err, logins.Needed())
	}
	c.Want("OK", "ACL", "SETUSER", "app", "on", ">secret")
	if !logins.Needed() {
		t.Error("no login is needed although there is another user")
	}
	_, asDefault := logins.Default(farAddr)
	_, asApp := logins.LogIn(farAddr, "app", "secret")
	if !errors.Is(asDefault, resp.ErrProtected) || !errors.Is(asApp, resp.ErrProtected) || logins.Admits(farAddr) {
		t.Errorf("protected mode: %v; %v", asDefault, asApp)
	}

	c.Want("OK", "ACL", "SETUSER", "default", ">main")
	if _, err := logins.Default(hereAddr); !errors.Is(err, resp.ErrNoAuth) || open.Valid() {
		t.Errorf("with a password: %v, the earlier login is valid: %v", err, open.Valid())
	}
	if l, err := logins.LogIn(farAddr, "", "main"); err != nil || l.Name() != "default" || l.NoPassword() {
		t.Errorf("with the password: %v", err)
	}
	if _, err := logins.LogIn(farAddr, "app", "main"); !errors.Is(err, resp.ErrWrongPass) {
		t.Errorf("with a wrong password: %v", err)
	}
	if log := servertest.Show(c.Do("ACL", "LOG")); !strings.Contains(log, "addr="+farAddr) || r.Srv.InfoSources().Totals.DeniedAuth.Load() != 1 {
		t.Errorf("the failure is not counted or not logged: %s", log)
	}
}
