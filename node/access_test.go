package node

import (
	"crypto/sha256"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/quorum"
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
			Levels: consistency.Levels{Read: quorum.Choice{Level: 1}, Write: quorum.Choice{Level: 2, Sloppy: true}}},
		{Name: "default", Off: true, NoPass: true, Rights: rights.All()},
	}
	if err != nil || !reflect.DeepEqual(users, want) {
		t.Errorf("%v: %+v", err, users)
	}
	rules, err := keyspacesOf(cfg.Config)
	if err != nil || !reflect.DeepEqual(rules, []server.KeyspaceRule{{Prefix: "session:", Levels: consistency.Levels{Read: quorum.Choice{Level: 1}}}}) {
		t.Errorf("%v: %+v", err, rules)
	}
}

func TestRulesOfUsers(t *testing.T) {
	const hash = "2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b"
	for entry, want := range map[string]string{
		`{name: a, password: secret, rules: "~app:*  +@read (%W~log +set)"}`: "on #" + hash + " ~app:* resetchannels -@all +@read (%W~log resetchannels -@all +set)",
		`{name: a, rules: "reset on #` + hash + ` &* level=ALL", read: ONE}`: "on sanitize-payload #" + hash + " &* -@all level=READ ONE WRITE ALL",
		`{name: a, nopass: yes, off: yes, rules: "on"}`:                      "off nopass resetchannels -@all",
		`{name: a, nopass: yes, rules: ""}`:                                  "on nopass resetchannels -@all",
		`{name: a, nopass: yes, rules: }`:                                    "on nopass resetchannels -@all",
		`{name: default, rules: "+ping"}`:                                    "on nopass resetchannels -@all +ping",
		`{name: default, rules: "#` + hash + `"}`:                            "on #" + hash + " resetchannels -@all",
		`{name: a, nopass: yes, rules: "+nosuch"}`:                           "setting users: a: rules: Error in ACL SETUSER modifier '+nosuch': Unknown command or category name in ACL",
	} {
		cfg, err := conf.Load(nil, "", []string{"RONDO_USERS=[" + entry + "]"})
		if err != nil {
			t.Fatal(err)
		}
		users, err := usersOf(cfg.Config)
		got := fmt.Sprint(err)
		if err == nil {
			got = users[0].Describe()
		}
		if got != want {
			t.Errorf("%s:\n got %s\nwant %s", entry, got, want)
		}
	}
	_, err := conf.Load(nil, "", []string{`RONDO_USERS=[{name: a, rules: "on >secret"}]`})
	if err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("a password among the rules: %v", err)
	}
}

func rulesOf(rules []conf.KeyspaceRule) *keyRules {
	k := new(keyRules)
	k.set(rules, "QUORUM")
	return k
}

func TestLifetimes(t *testing.T) {
	if rulesOf([]conf.KeyspaceRule{{Prefix: "a", Read: "ONE"}}).hasCache() {
		t.Error("there is a cache without a rule for one")
	}
	of := rulesOf([]conf.KeyspaceRule{{Prefix: "page:", Cache: "1h"}, {Prefix: "page:keep:", Read: "ONE"}, {Prefix: "page:short:", Cache: "5s"}}).lifetime
	for name, want := range map[string]time.Duration{"page:1": time.Hour, "page:keep:1": 0, "page:short:1": 5 * time.Second, "pag": 0, "": 0} {
		if got := of([]byte(name)); got != want.Milliseconds() {
			t.Errorf("%q lives for %d ms, want %v", name, got, want)
		}
	}
}

func TestLongestPrefixDecidesOnSiblings(t *testing.T) {
	rules := []conf.KeyspaceRule{{Prefix: "cart:", Conflict: conf.ConflictSiblings}, {Prefix: "cart:n:", Conflict: conf.ConflictLWW}, {Prefix: "cart:r:", Read: "ONE"}}
	keeps := rulesOf(rules).keepsSiblings
	for key, want := range map[string]bool{"cart:": true, "cart:1": true, "cart": false, "cart:n:1": false, "cart:r:1": false} {
		if keeps([]byte(key)) != want {
			t.Errorf("%s keeps siblings: %t", key, !want)
		}
	}
	if rulesOf(rules[1:]).now.Load().siblings != nil {
		t.Error("keys are looked up although no rule keeps siblings")
	}
}

func TestWriteLevelOfAKey(t *testing.T) {
	of := rulesOf([]conf.KeyspaceRule{{Prefix: "page:", Write: "ONE"}, {Prefix: "page:r:", Read: "ONE"}}).writeLevel
	for name, want := range map[string]string{"page:1": "ONE", "page:r:1": "QUORUM", "other": "QUORUM"} {
		if got := of([]byte(name)).String(); got != want {
			t.Errorf("%q is written at %s, want %s", name, got, want)
		}
	}
}
