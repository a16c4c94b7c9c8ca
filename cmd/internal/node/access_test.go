package node

import (
	"crypto/sha256"
	"reflect"
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/acl"
	"github.com/rondokv/rondo/server/consistency"
	"github.com/rondokv/rondo/server/rights"
)

func TestUsersAndRulesOfTheSettings(t *testing.T) {
	cfg, err := conf.Load(nil, "", []string{
		"RONDO_USERS=[{name: app, password: secret, read: one, write: 2/sloppy}, {name: default, off: yes}]",
		"RONDO_KEYSPACES=[{prefix: 'session:', read: ONE}]",
	})
	if err != nil {
		t.Fatal(err)
	}
	users, err := usersOf(cfg.Config)
	want := []acl.User{
		{Name: "app", Passwords: [][sha256.Size]byte{sha256.Sum256([]byte("secret"))}, Rights: rights.All(),
			Levels: consistency.Levels{Read: cluster.Level{Level: 1}, Write: cluster.Level{Level: 2, Sloppy: true}}},
		{Name: "default", Off: true, NoPass: true, Rights: rights.All()},
	}
	if err != nil || !reflect.DeepEqual(users, want) {
		t.Errorf("%v: %+v", err, users)
	}
	rules, err := keyspacesOf(cfg.Config)
	if err != nil || !reflect.DeepEqual(rules, []server.KeyspaceRule{{Prefix: "session:", Levels: consistency.Levels{Read: cluster.Level{Level: 1}}}}) {
		t.Errorf("%v: %+v", err, rules)
	}
}

func TestLifetimes(t *testing.T) {
	if lifetimesOf([]conf.KeyspaceRule{{Prefix: "a", Read: "ONE"}}) != nil {
		t.Error("there is a cache without a rule for one")
	}
	of := lifetimesOf([]conf.KeyspaceRule{{Prefix: "page:", Cache: "1h"}, {Prefix: "page:keep:", Read: "ONE"}, {Prefix: "page:short:", Cache: "5s"}})
	for name, want := range map[string]time.Duration{"page:1": time.Hour, "page:keep:1": 0, "page:short:1": 5 * time.Second, "pag": 0, "": 0} {
		if got := of([]byte(name)); got != want {
			t.Errorf("%q lives for %v, want %v", name, got, want)
		}
	}
}

func TestLongestPrefixDecidesOnSiblings(t *testing.T) {
	rules := []conf.KeyspaceRule{{Prefix: "cart:", Conflict: conf.ConflictSiblings}, {Prefix: "cart:n:", Conflict: conf.ConflictLWW}, {Prefix: "cart:r:", Read: "ONE"}}
	keeps := siblingsOf(rules)
	for key, want := range map[string]bool{"cart:": true, "cart:1": true, "cart": false, "cart:n:1": false, "cart:r:1": false} {
		if keeps([]byte(key)) != want {
			t.Errorf("%s keeps siblings: %t", key, !want)
		}
	}
	if siblingsOf(rules[1:]) != nil {
		t.Error("keys are looked up although no rule keeps siblings")
	}
}
