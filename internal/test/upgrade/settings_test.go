//go:build blackbox

package upgrade

import (
	"strings"
	"testing"

	"github.com/rondokv/rondo/internal/test/harness"
)

// Commands that change the whole ring work while most nodes are old, and each node keeps the changes through its upgrade.
func TestSettingsAndUsersDuringUpgrade(t *testing.T) {
	skipIfShort(t)
	ring := startLastRelease(t, 3)
	want := func(n *harness.Node, text string, command ...string) {
		t.Helper()
		if got := harness.Dial(t, n.Forward).Do(command...); !strings.Contains(got, text) {
			t.Fatalf("%q = %q; want %q", command, got, text)
		}
	}
	for i, n := range ring.Nodes {
		n.Stop()
		n.Upgrade()
		if i == 0 {
			ring.AwaitWhole(t, n)
			for _, each := range ring.Nodes {
				want(each, "+OK", "CONFIG", "SET", "maxmemory", "3gb")
				want(each, "+OK", "ACL", "SETUSER", "app", "on", ">secret")
			}
			want(n, "+OK", "CONFIG", "SET", "keyspaces", "[{prefix: a, level: ALL}]")
		}
		want(n, "3221225472", "CONFIG", "GET", "maxmemory")
		want(n, "+OK", "AUTH", "app", "secret")
	}
	ring.AwaitWhole(t, ring.Nodes[0])
	want(ring.Nodes[0], "+OK", "CONFIG", "SET", "keyspaces", "[{prefix: a, level: ONE}]")
}

// No rule for databases reaches a node of 0.5, whether it comes from a command, a new user of the configuration, or an edited user.
func TestDatabaseRulesWaitForTheUpgrade(t *testing.T) {
	skipIfShort(t)
	const refusal = "until all members of the cluster are upgraded"
	ring := startLastRelease(t, 3)
	first, last := ring.Nodes[0], ring.Nodes[2]
	ask := func(n *harness.Node, user, command string) string {
		c := harness.Dial(t, n.Forward)
		return c.Do("AUTH", user, "") + c.Do(strings.Fields(command)...)
	}
	want := func(n *harness.Node, user, command, text string) {
		t.Helper()
		if got := ask(n, user, command); !strings.HasPrefix(got, "+OK") || !strings.Contains(got[len("+OK"):], text) {
			t.Fatalf("%s as %s: got %q, want %q", command, user, got, text)
		}
	}
	want(first, "default", "ACL SETUSER edited on nopass ~* +@all", "+OK")
	first.Stop()
	first.Options.Env = []string{`RONDO_USERS=[{name: added, nopass: yes, rules: "~* db=1 +@all"}, {name: edited, nopass: yes, rules: "~* db=1 +@all"}]`}
	err := first.TryStart()
	if err == nil {
		t.Fatal("0.5 starts with rules for databases")
	}
	first.Upgrade()
	awaitWhole(t, ring)
	first.AwaitLog(refusal)
	for _, rule := range []string{"db=1", "resetdbs", "(db=1)"} {
		want(first, "default", "ACL SETUSER app "+rule, refusal)
	}
	want(first, "default", "ACL SETUSER app on nopass ~* alldbs +@all", "+OK")
	want(first, "added", "GET k", refusal)
	want(last, "app", "GET k", "$-1")
	want(last, "edited", "GET k", "$-1")

	for _, n := range ring.Nodes[1:] {
		n.Stop()
		n.Upgrade()
		awaitWhole(t, ring)
	}
	checkSwitch(t, ring, true)
	want(first, "default", "ACL SETUSER app db=1", "+OK")
	want(first, "added", "GET k", "NOPERM")
	ring.Until("the edit applies", func() bool { return strings.Contains(ask(last, "edited", "GET k"), "NOPERM") })
	last.Stop()
	last.Start()
	want(last, "app", "GET k", "NOPERM")
	want(last, "app", "SELECT 1", "+OK")
}
