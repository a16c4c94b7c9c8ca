//go:build blackbox

package cli

import (
	"os"
	"regexp"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
)

// The first node of a grown cluster has neither founders nor join. On an empty directory it must not become a second database.
func TestFirstNodeLosesItsDirectory(t *testing.T) {
	t.Parallel()
	c := &managedCluster{testCluster: newCluster(t, 2, "--rebalance", "manual")}
	first := &c.Nodes[0]
	first.Command = withoutFlag(first.Command, "--founders")
	c.Nodes[1].Command = append(c.Nodes[1].Command, "--join", first.Gossip) // join overrides its founders
	c.start(t, 0)
	c.ready(t, 0)
	c.start(t, 1)
	c.await(t, 0, "aware of who waits", func(p *adminapi.Ring) bool { return len(p.Waiting) == 1 })
	eventually(t, func() error {
		_, out, errs := c.admin(t, 0, "ring", "plan")
		return expect(out+errs, "NODE")
	})
	c.mustAdmin(t, 0, "ring", "commit", "--watch")
	advice := regexp.MustCompile("a cluster expects one of its members .* --join " + c.Nodes[1].Gossip + " --replace " + listNodes(t, first.Admin).Self)
	refused := func() {
		t.Helper()
		c.start(t, 0)
		code, log := c.end(t, 0)
		if code != 1 || !advice.MatchString(log) {
			t.Fatalf("exit status %d:\n%s", code, log)
		}
	}

	c.kill(t, 1, 0)
	if err := os.RemoveAll(first.Dir); err != nil {
		t.Fatal(err)
	}
	refused()
	if err := c.running[1].Process.Kill(); err != nil {
		t.Fatal(err)
	}
	c.end(t, 1)
	refused() // without a new report

	first.Command = append(first.Command, "--accept-data-loss")
	c.start(t, 0)
	c.ready(t, 0)
}
