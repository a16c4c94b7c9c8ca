//go:build blackbox

package smoke

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

// keys is large enough that each node is the primary of some keys.
const keys = 30

func TestClusterOutlivesAKilledNode(t *testing.T) {
	ring := harness.StartRing(t, 3, harness.Options{Flags: []string{"--partition.slots", "1024"}})
	// each sends a command for each key to a node. It repeats a command that fails, because a failover takes a moment.
	each := func(n *harness.Node, command, want string) {
		t.Helper()
		conn := harness.Dial(t, n.Forward)
		for i := range keys {
			line := strings.ReplaceAll(command, "#", fmt.Sprint(i))
			var got string
			ring.Eventually("an answer to "+line, func() error {
				got = conn.Do(strings.Fields(line)...)
				return harness.Unless(!strings.HasPrefix(got, "-"), "%s: %q", n, got)
			})
			if got != want {
				t.Fatalf("%s: %s = %q, want %q", n, line, got, want)
			}
		}
	}
	victim, survivors := ring.Nodes[0], ring.Nodes[1:]
	each(victim, "AT QUORUM SET key# old", "+OK\r\n")

	victim.Kill()
	each(survivors[0], "AT QUORUM GET key#", "$3\r\nold\r\n")
	each(survivors[1], "AT QUORUM SET key# new", "+OK\r\n")

	ring.Revive()
	each(victim, "AT ALL GET key#", "$3\r\nnew\r\n")
}
