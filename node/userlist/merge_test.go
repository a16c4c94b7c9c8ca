package userlist

import (
	"bytes"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/rondokv/rondo/server/acl"
)

// userWith returns a user who is on, after some rules.
func userWith(name, rules string) acl.User {
	u, bad := acl.NewUser(name, acl.Defaults{}).Modified(bytes.Fields([]byte("on "+rules)), acl.Defaults{})
	if bad != "" {
		panic(bad)
	}
	return *u
}

func drawList(t *rapid.T) acl.Configured {
	var listed []acl.User
	for _, name := range []string{acl.DefaultUser, "app", "ops"} {
		if rapid.Bool().Draw(t, "listed") {
			passwords := rapid.SampledFrom([]string{"nopass", ">a", ">b", ">b >a", ""}).Draw(t, "passwords")
			rest := rapid.SampledFrom([]string{"~* &* +@all", "~* &* +@all off", "+get", "+set", "+get rate=5"}).Draw(t, "rest")
			listed = append(listed, userWith(name, passwords+" "+rest))
		}
	}
	return acl.Configure(listed, rapid.SampledFrom([]string{"", "a", "c"}).Draw(t, "requirepass"))
}

func same(a, b acl.Configured) bool {
	return List{Configured: a}.encode() == List{Configured: b}.encode()
}

func TestMergeIgnoresOrderAndRepetition(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a, b := drawList(t), drawList(t)
		c := drawList(t)
		switch both := Merge(a, b); {
		case !same(both, Merge(b, a)):
			t.Fatal("not commutative")
		case !same(Merge(both, c), Merge(a, Merge(b, c))):
			t.Fatal("not associative")
		case !same(Merge(both, b), both):
			t.Fatal("not idempotent")
		}
	})
}

func accepts(u *acl.User, password string) bool {
	on := u != nil && !u.Off
	return on && (u.NoPass || u.HasPassword(password))
}

func TestMergeOpensNothingAndLocksNoUserOut(t *testing.T) {
	passwords := []string{"a", "b", "c", "wrong"}
	hasLogin := func(u *acl.User) bool {
		return !accepts(u, "wrong") && slices.ContainsFunc(passwords, func(p string) bool { return accepts(u, p) })
	}
	rapid.Check(t, func(t *rapid.T) {
		a, b := drawList(t), drawList(t)
		merged := Merge(a, b).Users
		for _, name := range []string{acl.DefaultUser, "app", "ops"} {
			u, sources := merged[name], []*acl.User{a.Users[name], b.Users[name]}
			for _, p := range passwords {
				grants := func(source *acl.User) bool { return accepts(source, p) && source.Rights.String() == u.Rights.String() }
				if accepts(u, p) && !slices.ContainsFunc(sources, grants) {
					t.Fatalf("the password %s of %s is new, or has gained rights", p, name)
				}
			}
			if slices.ContainsFunc(sources, hasLogin) && !hasLogin(u) {
				t.Fatalf("%s is open, or has no login left", name)
			}
			closed := func(source *acl.User) bool { return source != nil && !source.Open() }
			if accepts(u, "wrong") && slices.ContainsFunc(sources, closed) {
				t.Fatalf("%s needs no password", name)
			}
		}
	})
}
