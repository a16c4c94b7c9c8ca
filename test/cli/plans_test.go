//go:build blackbox

package cli

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
)

// startFilled is startManaged with enough data that a plan takes some seconds. settled waits for a number of members, and checks the data.
func startFilled(t *testing.T, n, founders int, args ...string) (c *managedCluster, settled func(members int)) {
	t.Helper()
	if testing.Short() {
		t.Skip("package epoch tests the same decisions without processes")
	}
	t.Parallel()
	const keys = 400
	value := strings.Repeat("v", 2000)
	c = startManaged(t, n, founders, append(args, "--transfer.rate", "128kb")...)
	for k := range keys {
		eventually(t, func() error {
			return expect(say(t, c.Nodes[0].Forward, fmt.Sprintf("AT ALL SET key:%d %s", k, value)), "+OK")
		})
	}
	return c, func(members int) {
		t.Helper()
		c.mustAdmin(t, 0, "ring", "wait", "--healthy", "--timeout", "2m")
		c.await(t, 0, "settled", func(p *adminapi.Ring) bool { return p.Stage == "stable" && len(p.Members) == members })
		for k := range keys {
			eventually(t, func() error { return expect(say(t, c.Nodes[0].Forward, fmt.Sprintf("AT ALL GET key:%d", k)), value) })
		}
	}
}

// awaitDeaths waits until the first nodes, one of which is the conductor, have noticed that only they are alive.
func (c *managedCluster) awaitDeaths(t *testing.T, survivors int) {
	t.Helper()
	for i := range survivors {
		c.await(t, i, "aware of the dead", func(p *adminapi.Ring) bool {
			alive := 0
			for _, m := range p.Members {
				if m.Alive {
					alive++
				}
			}
			return alive == survivors
		})
	}
}

func TestPlansWithTwoDeadNodes(t *testing.T) {
	c, settled := startFilled(t, 5, 5)
	c.kill(t, 0, 3, 4)
	c.awaitDeaths(t, 3)
	code, _, errs := c.admin(t, 0, "node", "remove", c.Nodes[4].Clients, "--accept-data-loss")
	_, remedy, found := strings.Cut(errs, ": rondo admin ")
	if code != 1 || !found || !strings.Contains(errs, c.Nodes[3].Clients) {
		t.Fatalf("exit status %d: %s", code, errs)
	}
	c.mustAdmin(t, 0, strings.Fields(remedy)...)
	settled(3)
}

func TestPlansSurviveADeadJoiner(t *testing.T) {
	c, settled := startFilled(t, 5, 3)
	c.start(t, 3)
	c.start(t, 4)
	c.await(t, 0, "aware of both new nodes", func(p *adminapi.Ring) bool { return len(p.Waiting) == 2 })
	eventually(t, func() error { // this node may link to them later than the conductor
		_, out, errs := c.admin(t, 0, "ring", "plan", "--join", c.Nodes[3].Clients+","+c.Nodes[4].Clients)
		return expect(out+errs, "NODE")
	})
	c.mustAdmin(t, 0, "ring", "commit")
	c.kill(t, 0, 4)
	c.awaitDeaths(t, 4)
	if out := c.mustAdmin(t, 0, "node", "remove", c.Nodes[4].Clients, "--watch"); !strings.Contains(out, "aborts a plan") {
		t.Error(out)
	}
	settled(4)
}

// A pod loses its volume twice, so three nodes have had the same address.
func TestPlansReplaceAReplacement(t *testing.T) {
	c, settled := startFilled(t, 3, 3, "--rebalance", "auto")
	for range 2 {
		c.kill(t, 0, 2)
		if err := os.RemoveAll(c.Nodes[2].Dir); err != nil {
			t.Fatal(err)
		}
		c.start(t, 2, "--replace", c.Nodes[2].Clients)
		c.await(t, 0, "copying", func(p *adminapi.Ring) bool { return p.Stage == "copying" })
	}
	settled(3)
}

func TestPlansGatherLeaves(t *testing.T) {
	c, settled := startFilled(t, 5, 5)
	var hooks sync.WaitGroup
	for _, i := range []int{3, 4, 4} {
		hooks.Go(func() {
			if code, out, errs := c.admin(t, i, "node", "leave", "--watch"); code != 0 || !strings.Contains(out, "epoch 2 is decided") {
				t.Errorf("node %d: exit status %d: %s%s", i+1, code, out, errs)
			}
		})
	}
	hooks.Wait()
	settled(3)
}
