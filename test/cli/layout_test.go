//go:build blackbox

package cli

import (
	"strings"
	"testing"
)

// The layout of a database changes while it is empty, node by node, and never hides a key.
func TestOneSlotSetting(t *testing.T) {
	t.Parallel()
	c := startManaged(t, 4, 3)
	nodes := []int{0, 1, 2}
	in := func(i int, commands, want string) {
		t.Helper()
		eventually(t, func() error {
			got := strings.TrimSuffix(sayAll(t, c.Nodes[i].Forward, "SELECT 1\r\n"+commands), "+OK\r\n")
			return expect(strings.TrimPrefix(got, "+OK\r\n"), want)
		})
	}
	restart := func(i int, setting string) {
		c.stop(t, i)
		c.start(t, i, "--databases.one-slot", setting)
	}
	const differ = "-UNAVAILABLE the nodes have different settings databases.one-slot"
	in(0, "MSET a 1 b 2", "+OK")
	in(0, "MSETNX c 1 d 2", ":1")

	// A node with keys keeps its layout, and the ring goes on without it.
	restart(2, "1")
	code, log := c.end(t, 2)
	if code != 1 || !strings.Contains(log, "it can change for empty databases only, and database 1 holds keys") {
		t.Errorf("a node that would hide keys ended with %d:\n%s", code, log)
	}
	in(0, "MGET a b", "*2\r\n$1\r\n1\r\n$1\r\n2")
	c.start(t, 2)
	c.ready(t, 2)

	// Emptied it changes. Nobody uses it before all nodes agree. At QUORUM a replica could still have the keys when it restarts.
	in(1, "AT ALL FLUSHDB", "+OK")
	for _, i := range nodes {
		in(i, "EXISTS a", ":0")
	}
	for _, i := range nodes {
		restart(i, "[1, 7]")
		c.ready(t, i)
		if i < 2 {
			in(0, "SET a 1", differ)
			in(2, "SET a 1", differ)
		}
	}
	for _, i := range nodes {
		in(i, "MSETNX a 1 b 2\r\nDEL a b", ":1\r\n:2")
		in(i, "SET kept 1", "+OK")
	}

	// A new node must have the same setting: nobody else notices one that has not.
	c.start(t, 3)
	if code, log := c.end(t, 3); code != 1 || !strings.Contains(log, "of the ring has another value") {
		t.Errorf("a node with another setting ended with %d:\n%s", code, log)
	}
	in(0, "GET kept", "$1\r\n1")

	// Killed, the nodes find everything again.
	for _, i := range nodes {
		_ = c.running[i].Process.Kill() // end sees what became of it
		c.end(t, i)
	}
	for _, i := range nodes {
		c.start(t, i, "--databases.one-slot", "7,1")
	}
	for _, i := range nodes {
		c.ready(t, i)
		in(i, "GET kept", "$1\r\n1")
	}
}
