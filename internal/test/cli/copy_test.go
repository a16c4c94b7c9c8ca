//go:build blackbox

package cli

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"
)

// snapshots copies the directories of a running cluster, and returns a cluster at other addresses that has the copies.
func snapshots(t *testing.T, c *testCluster, args ...string) *testCluster {
	t.Helper()
	copies := newCluster(t, len(c.Nodes), args...)
	for i, running := range c.running {
		copies.Nodes[i].Command = withoutFlag(copies.Nodes[i].Command, "--cluster.name")
		if err := running.Process.Signal(syscall.SIGSTOP); err != nil {
			t.Fatal(err)
		}
		var status syscall.WaitStatus
		if _, err := syscall.Wait4(running.Process.Pid, &status, syscall.WUNTRACED, nil); err != nil {
			t.Fatal(err)
		}
		if err := os.CopyFS(copies.Nodes[i].Dir, os.DirFS(c.Nodes[i].Dir)); err != nil {
			t.Fatal(err)
		}
		if err := running.Process.Signal(syscall.SIGCONT); err != nil {
			t.Fatal(err)
		}
	}
	return copies
}

// setAtAll waits until every node writes the key "who" to all replicas.
func (c *testCluster) setAtAll(t *testing.T, value string) {
	t.Helper()
	for i := range c.Nodes {
		c.ready(t, i)
		eventually(t, func() error { return expect(say(t, c.Nodes[i].Forward, "AT ALL SET who "+value), "+OK") })
	}
}

func (c *testCluster) startAll(t *testing.T) {
	t.Helper()
	for i := range c.Nodes {
		c.start(t, i)
	}
}

// refuses starts node i, which must exit with a text.
func (c *testCluster) refuses(t *testing.T, i int, text string, args ...string) {
	t.Helper()
	c.start(t, i, args...)
	if code, log := c.end(t, i); code != 1 || !strings.Contains(log, text) {
		t.Fatalf("exit status %d, and %q is wanted:\n%s", code, text, log)
	}
}

func TestCopiesWithTheirOwnKeyAreAnotherCluster(t *testing.T) {
	t.Parallel()
	production := newCluster(t, 3, "--gossip-key", strings.Repeat("a1", 32))
	production.startAll(t)
	production.setAtAll(t, "production")
	staging := snapshots(t, production, "--gossip-key", strings.Repeat("b2", 32))
	staging.startAll(t)
	staging.setAtAll(t, "staging")
	for _, c := range []*testCluster{production, staging} { // a restart leaves a place that the other cluster could take
		c.stop(t, 1)
		c.start(t, 1)
		c.ready(t, 1)
	}
	for want, c := range map[string]*testCluster{"production": production, "staging": staging} {
		for i := range c.Nodes {
			eventually(t, func() error { return expect(say(t, c.Nodes[i].Forward, "AT ALL GET who"), want) })
		}
	}
}

func TestCopyWithTheSameKeyNeverTakesTheOriginalsPlace(t *testing.T) {
	t.Parallel()
	production := newCluster(t, 3)
	production.startAll(t)
	production.setAtAll(t, "production")
	copies := snapshots(t, production)
	copies.refuses(t, 1, "was a data directory copied?")

	host, port, _ := strings.Cut(production.Nodes[1].Gossip, ":")
	own, _, _ := strings.Cut(copies.Nodes[1].Gossip, ":")
	if own != host { // the machine has several loopback addresses
		copies.refuses(t, 1, "another node already runs at", "--gossip", own+":"+port, "--peer-advertise", host)
	}

	// The original's directory ages while it gets writes. Nothing shows its age, so the test writes for three of its steps.
	for n, until := 0, time.Now().Add(15*time.Second); time.Now().Before(until); n++ {
		production.setAtAll(t, fmt.Sprint(n))
	}
	production.stop(t, 1)
	copies.refuses(t, 1, "this node has run from a newer data directory")
	production.start(t, 1)
	production.setAtAll(t, "production")
}
