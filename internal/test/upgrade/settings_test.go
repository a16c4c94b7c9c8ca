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
