//go:build blackbox

package upgrade

import (
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

// Commands that change the whole ring work while most nodes are old, and each node keeps the changes through its upgrade.
func TestSettingsAndUsersDuringUpgrade(t *testing.T) {
	skipIfShort(t)
	ring := startLastRelease(t, 3)
	for i, n := range ring.Nodes {
		n.Stop()
		n.Upgrade()
		if i == 0 {
			ring.AwaitWhole(t, n)
			for _, each := range ring.Nodes {
				wantReply(t, each, "+OK", "CONFIG", "SET", "maxmemory", "3gb")
				wantReply(t, each, "+OK", "ACL", "SETUSER", "app", "on", ">secret")
			}
			wantReply(t, n, "+OK", "CONFIG", "SET", "keyspaces", "[{prefix: a, level: ALL}]")
		}
		wantReply(t, n, "3221225472", "CONFIG", "GET", "maxmemory")
		wantReply(t, n, "+OK", "AUTH", "app", "secret")
	}
	ring.AwaitWhole(t, ring.Nodes[0])
	wantReply(t, ring.Nodes[0], "+OK", "CONFIG", "SET", "keyspaces", "[{prefix: a, level: ONE}]")
}

// wantReply expects a text in the reply to a command.
func wantReply(t *testing.T, n *harness.Node, text string, command ...string) {
	t.Helper()
	if got := harness.Dial(t, n.Forward).Do(command...); !strings.Contains(got, text) {
		t.Fatalf("%q = %q; want %q", command, got, text)
	}
}
