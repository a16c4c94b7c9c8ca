//go:build blackbox

package cli

import (
	"os"
	"strings"
	"testing"
)

// A member that starts from a copy of its directory from before a repair stops before it serves, also at later starts while the other nodes are
// down. Members that were only killed start as usual, and --accept-data-loss lets the copy serve.
func TestOldDirectoryIsRefused(t *testing.T) {
	t.Parallel()
	c := startManaged(t, 3, 3)
	whole := func() {
		t.Helper()
		for i := range c.Nodes {
			eventually(t, func() error { return expect(say(t, c.Nodes[i].Forward, "AT ALL SET up 1"), "+OK") })
		}
	}
	whole()
	c.stop(t, 2)
	old := t.TempDir()
	if err := os.CopyFS(old, os.DirFS(c.Nodes[2].Dir)); err != nil {
		t.Fatal(err)
	}
	c.start(t, 2)
	whole()
	c.mustAdmin(t, 0, "repair", "--watch")
	c.kill(t, 0, 2)
	c.start(t, 2)
	whole()
	c.stop(t, 2)

	refused := func() {
		t.Helper()
		before := len(c.log(t, 2))
		c.start(t, 2, "--dir", old)
		code, log := c.end(t, 2)
		if log = log[before:]; code != 1 || !hasLine(log, "is an old copy", "start it with --replace") || strings.Contains(log, "msg=ready") {
			t.Fatalf("exit status %d:\n%s", code, log)
		}
	}
	refused()
	c.stop(t, 0)
	c.stop(t, 1)
	refused()

	c.start(t, 0)
	c.start(t, 1)
	c.start(t, 2, "--dir", old, "--accept-data-loss")
	whole()
	c.stop(t, 2)
	c.start(t, 2, "--dir", old)
	whole()
}
