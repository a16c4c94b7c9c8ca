//go:build blackbox

package cli

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/member/gossip"
)

const leftBehindText = "left behind when the ring was recovered"

// Two of three nodes are lost, and the third continues alone. Then the two return, which are a majority of the former voters.
// Gossip and links refuse them with the reason and the remedy, and the remedy works.
func TestLeftBehind(t *testing.T) {
	t.Parallel()
	c := startManaged(t, 3, 3)
	eventually(t, func() error { return expect(say(t, c.Nodes[0].Forward, "AT ALL SET a before"), "+OK") })
	before := c.status(t, 0)
	c.kill(t, 0, 1, 2)
	if out := c.mustAdmin(t, 0, "ring", "status"); !strings.Contains(out, ": 0 with all copies, 0 with a majority of them, 16 with fewer, 0 with none") {
		t.Errorf("with two of three dead:\n%s", out)
	}
	c.mustAdmin(t, 0, "ring", "recover", "--yes", "--watch")
	after := c.await(t, 0, "alone", func(p *adminapi.Ring) bool { return p.Stage == "stable" && len(p.Members) == 1 })
	if after.Cluster == before.Cluster {
		t.Fatalf("still cluster %s", after.Cluster)
	}
	for _, i := range []int{1, 2} {
		c.start(t, i)
	}
	for _, i := range []int{1, 2} {
		id := c.of(&before, i).ID
		eventually(t, func() error {
			if !hasLine(c.log(t, 0), `msg="a node is refused"`, "id="+id, leftBehindText, "start it with --join") {
				return fmt.Errorf("gossip does not say so:\n%s", c.log(t, 0))
			}
			if !hasLine(c.log(t, 0), `msg="connection refused"`, leftBehindText) {
				return fmt.Errorf("links do not say so:\n%s", c.log(t, 0))
			}
			if !hasLine(c.log(t, i), `msg="cannot connect to peer"`, leftBehindText, "empty its data directory") {
				return fmt.Errorf("node %d does not say so:\n%s", i+1, c.log(t, i))
			}
			return nil
		})
	}
	c.ready(t, 1) // together with node 3 it has a majority of its own, former ring
	for _, n := range listNodes(t, c.Nodes[0].Admin).Nodes {
		if !n.Self && (n.Member || n.Link != "" || n.State != gossip.Suspect.String() || n.Doubt != gossip.Foreign.String()) {
			t.Errorf("%+v", n)
		}
	}
	eventually(t, func() error { return expect(say(t, c.Nodes[0].Forward, "AT ALL SET a after"), "+OK") })
	if got := say(t, c.Nodes[1].Forward, "GET a"); got != "before" {
		t.Errorf("the ring of before shows %q", got)
	}

	c.stop(t, 1)
	if err := os.RemoveAll(c.Nodes[1].Dir); err != nil {
		t.Fatal(err)
	}
	c.Nodes[1].Command = append(withoutFlag(c.Nodes[1].Command, "--founders"), "--join", c.Nodes[0].Gossip)
	c.start(t, 1)
	c.await(t, 0, "aware of who waits", func(p *adminapi.Ring) bool { return len(p.Waiting) == 1 })
	eventually(t, func() error {
		if code, out, errs := c.admin(t, 0, "ring", "plan"); code != 0 {
			return fmt.Errorf("%s%s", out, errs)
		}
		return nil
	})
	c.mustAdmin(t, 0, "ring", "commit", "--watch")
	c.ready(t, 1)
	eventually(t, func() error { return expect(say(t, c.Nodes[1].Forward, "AT ALL GET a"), "after") })
}

// hasLine reports whether one line contains all texts.
func hasLine(log string, texts ...string) bool {
	for line := range strings.Lines(log) {
		has := true
		for _, text := range texts {
			has = has && strings.Contains(line, text)
		}
		if has {
			return true
		}
	}
	return false
}
