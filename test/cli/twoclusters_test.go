//go:build blackbox

package cli

import (
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

// Two clusters with the same name hear each other's gossip. Only the cluster in --join can admit a new node.
func TestJoinBesideAnotherCluster(t *testing.T) {
	t.Parallel()
	o := harness.Options{Flags: []string{"--rebalance", "manual", "--partition.slots", "1024"}}
	right, wrong := harness.StartRing(t, 2, o), harness.StartRing(t, 2, o)
	stray := wrong.Nodes[0]
	stray.Stop()
	stray.StartWith("--join", right.Nodes[0].Gossip)
	right.Nodes[0].AwaitLog("a node is refused")

	added := right.Join(t, "added", o)
	added.AwaitLog("waiting to be admitted to a cluster of")
	wrong.Until("the other cluster hears the new node", func() bool { return strings.Contains(wrong.Admin("node", "list"), added.Clients) })
	right.Until("the new node can be admitted", func() bool {
		_, err := right.Nodes[0].Run("admin", "ring", "plan")
		return err == nil
	})
	if out, err := stray.Run("admin", "ring", "plan"); err == nil {
		t.Fatalf("the other cluster would admit the node:\n%s", out)
	}
	right.Admin("ring", "commit", "--watch")
	right.Admitted(added)
}
