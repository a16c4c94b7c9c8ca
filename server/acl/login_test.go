package acl

import (
	"bytes"
	"testing"
)

func set(t *testing.T, users *Users, name, modifiers string) {
	t.Helper()
	if bad := users.Set(name, bytes.Fields([]byte(modifiers)), Defaults{}); bad != nil {
		t.Fatal(bad)
	}
}

func TestLoginFollowsItsUser(t *testing.T) {
	users := NewUsers(Options{RequirePass: "pass"})
	set(t, users, "app", "on >secret +@all ~* &*")
	var l Login
	l.Reset(users)
	if l.Authenticated() || l.Authenticate(users, []byte("app"), []byte("pass")) || l.Name() != DefaultUser {
		t.Fatal("logged in without the user's password")
	}
	if !l.Authenticate(users, []byte("app"), []byte("secret")) || !l.Unrestricted() || l.Refresh(users) {
		t.Fatalf("after AUTH: user %s with %+v", l.Name(), l.Rights())
	}
	set(t, users, "app", "resetkeys")
	if !l.Refresh(users) || l.Unrestricted() || l.Rights().String() != "&* +@all" {
		t.Errorf("after resetkeys: %+v", l.Rights())
	}
	remove(t, users, "app")
	if !l.Refresh(users) || l.Rights().String() != "resetchannels -@all" || l.Name() != "app" {
		t.Errorf("after DELUSER: user %s with %+v", l.Name(), l.Rights())
	}
}

func TestSetAppliesAllModifiersOrNone(t *testing.T) {
	users := NewUsers(Options{RequirePass: "pass"})
	set(t, users, "app", "on nopass")
	before := users.Get("app").Describe()
	if bad := users.Set("app", bytes.Fields([]byte("off >secret nosuch")), Defaults{}); bad == nil {
		t.Error("an unknown modifier was accepted")
	}
	if got := users.Get("app").Describe(); got != before {
		t.Errorf("got %q, want %q", got, before)
	}
}

func TestConnectionsShareTheLimiterOfAConfiguredUser(t *testing.T) {
	users := NewUsers(Options{Own: []User{*modified(t, "app", "on nopass rate=5")}})
	var a, b Login
	if !a.Authenticate(users, []byte("app"), nil) || !b.Authenticate(users, []byte("app"), nil) || a.Limiter() == nil || a.Limiter() != b.Limiter() {
		t.Fatalf("the limiters are %p and %p", a.Limiter(), b.Limiter())
	}
	set(t, users, "app", "reset")
	if a.Refresh(users); a.Limiter() != nil {
		t.Error("reset has kept the rate")
	}
}
