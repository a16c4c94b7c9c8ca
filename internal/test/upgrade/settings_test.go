//go:build blackbox

package upgrade

import (
	"os"
	"strings"
	"testing"

	"github.com/rondokv/rondo/internal/test/harness"
)

// Commands that change the whole ring work while most nodes are old, and each node gets the changes with its upgrade.
func TestSettingsAndUsersDuringUpgrade(t *testing.T) {
	skipIfShort(t)
	ring := harness.StartRing(t, 3, harness.Options{Binary: release{3, "c0c2524"}.binary(t), Flags: []string{"--operation-timeout", "10s"}})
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
			want(n, "older version", "CONFIG", "SET", "keyspaces", "[{prefix: a, level: ONE}]")
			if log, err := os.ReadFile(n.Log); err != nil || strings.Count(string(log), "does not apply to nodes of an older version") != 2 {
				t.Errorf("each command must log a warning: %v\n%s", err, log)
			}
		}
		want(n, "3221225472", "CONFIG", "GET", "maxmemory")
		want(n, "+OK", "AUTH", "app", "secret")
	}
	ring.AwaitWhole(t, ring.Nodes[0])
	want(ring.Nodes[0], "+OK", "CONFIG", "SET", "keyspaces", "[{prefix: a, level: ONE}]")
}
