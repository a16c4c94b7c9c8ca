//go:build blackbox

package cli

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
)

// loadConstant returns a command that loads a library with one function of the same name, which returns a number.
func loadConstant(name string, result int) string {
	return "FUNCTION LOAD REPLACE " + strconv.Quote(fmt.Sprintf("#!lua name=%s\nredis.register_function('%[1]s', function() return %d end)", name, result))
}

func (c *managedCluster) replies(t *testing.T, i int, command, want string) {
	t.Helper()
	if err := expect(say(t, c.Nodes[i].Forward, command), want); err != nil {
		t.Fatalf("node %d: %s: %v", i+1, command, err)
	}
}

// Libraries survive a node that misses changes, a backup, a restore, and the exchange of all nodes.
func TestLibrariesAreDurable(t *testing.T) {
	t.Parallel()
	c := startManaged(t, 4, 3)
	check := func(i int) {
		t.Helper()
		c.replies(t, i, "FCALL price 0", ":2") // first: an unknown function would make the node ask the others
		c.replies(t, i, "FCALL gone 0", "-ERR Function not found")
	}
	eventually(t, func() error { return expect(say(t, c.Nodes[0].Forward, loadConstant("price", 1)), "price") })
	c.replies(t, 0, loadConstant("gone", 1), "gone")
	c.replies(t, 2, "FCALL gone 0", ":1")
	c.kill(t, 0, 2)
	c.replies(t, 0, loadConstant("price", 2), "price")
	c.replies(t, 0, "FUNCTION DELETE gone", "+OK")
	c.start(t, 2)
	c.ready(t, 2)
	check(2)
	c.replies(t, 2, "FLUSHALL", "+OK")

	c.mustAdmin(t, 2, "backup", "monday")
	c.replies(t, 2, "FUNCTION FLUSH", "+OK")
	c.kill(t, 0, 1, 2)
	c.replies(t, 0, loadConstant("price", 3), "-UNAVAILABLE need 2 of 3 replicas, 1 reachable")
	c.stop(t, 0)
	for i := range 3 {
		c.restore(t, i, "--as", "tuesday")
	}
	for i := range 4 {
		c.start(t, i)
	}
	c.ready(t, 0)
	check(0)

	c.await(t, 0, "aware of who waits", func(p *adminapi.Ring) bool { return len(p.Waiting) == 1 })
	c.mustAdmin(t, 0, "ring", "plan", "--join", "all", "--leave", c.Nodes[0].Clients, "--leave", c.Nodes[1].Clients, "--leave", c.Nodes[2].Clients)
	c.mustAdmin(t, 0, "ring", "commit")
	for i := range 3 {
		c.end(t, i)
	}
	c.stop(t, 3)
	c.start(t, 3)
	c.ready(t, 3)
	check(3)
}
