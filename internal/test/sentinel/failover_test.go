//go:build blackbox

package sentinel

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/rondokv/rondo/internal/test/harness"
)

// agreed waits until all nodes know each other and name the same node. It returns that node and its data port.
func agreed(t *testing.T, nodes []*harness.Node) (master *harness.Node, addr string) {
	t.Helper()
	await(t, "one answer", func() bool {
		if slices.ContainsFunc(nodes, func(n *harness.Node) bool {
			return strings.Count(ask(sentinelOf(t, n), "SENTINEL SENTINELS mymaster"), "\nsentinel\r") != len(nodes)-1
		}) {
			return false
		}
		master, addr = nil, masterAt(sentinelOf(t, nodes[0]))
		for _, n := range nodes {
			at := sentinelOf(t, n)
			if masterAt(at) != addr {
				return false
			}
			if strings.Contains(ask(at, "SENTINEL MASTERS"), ask(at, "SENTINEL MYID")) {
				master = n
			}
		}
		return master != nil && ask(addr, "PING") == "+PONG\r\n"
	})
	return master, addr
}

func without(nodes []*harness.Node, n *harness.Node) []*harness.Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(other *harness.Node) bool { return other == n })
}

func subscribe(t *testing.T, n *harness.Node) *harness.Conn {
	c := harness.Dial(t, sentinelOf(t, n))
	expect(t, c, "PSUBSCRIBE +?[dw]*", "psubscribe")
	return c
}

func expectSwitch(t *testing.T, c *harness.Conn, from string) {
	t.Helper()
	for _, event := range []string{"+sdown", "+odown", "+switch-master"} {
		got, err := receive(c)
		if !strings.Contains(string(got), event) || !strings.Contains(string(got), "mymaster "+strings.Replace(from, ":", " ", 1)) {
			t.Fatalf("%q, %v; want %s from %s", got, err, event, from)
		}
	}
}

func TestStopKillAndLostQuorum(t *testing.T) {
	t.Parallel()
	nodes := harness.StartRing(t, 3, withSentinel()).Nodes
	first, addr := agreed(t, nodes)
	events := subscribe(t, first)
	first.Stop()
	expectSwitch(t, events, addr)

	second, addr := agreed(t, without(nodes, first))
	first.Start()
	if _, now := agreed(t, nodes); now != addr {
		t.Fatalf("a node's return moved the client from %s to %s", addr, now)
	}
	events = subscribe(t, first)
	second.Kill()
	expectSwitch(t, events, addr)

	nodes = without(nodes, second)
	last, addr := agreed(t, nodes)
	events = subscribe(t, last)
	idle, plain := harness.Dial(t, addr), harness.Dial(t, last.Forward)
	expect(t, idle, "ROLE", "master")
	expect(t, idle, "AT ALL SET k v", "-UNAVAILABLE")
	expect(t, plain, "SENTINEL MASTERS", "-ERR unknown command 'SENTINEL', with args beginning with: 'MASTERS'")
	without(nodes, last)[0].Kill()
	if got := ask(addr, "INCR n"); got != "" {
		t.Fatalf("a node that has just lost its quorums answers %q", got)
	}
	expectClosed(t, events)
	expectClosed(t, idle)
	expect(t, plain, "AT ONE GET k", "$-1")
	expect(t, harness.Dial(t, sentinelOf(t, last)), "SENTINEL CKQUORUM mymaster", "-NOQUORUM")
	if got := ask(sentinelOf(t, last), askAddress) + ask(addr, "PING"); got != "" {
		t.Fatalf("a node without quorums answers %q", got)
	}
	second.Start()
	agreed(t, []*harness.Node{last, second})
}

func TestSickNodeMovesItsClients(t *testing.T) {
	t.Parallel()
	nodes := harness.StartRing(t, 3, withSentinel()).Nodes
	full, addr := agreed(t, nodes)
	events, blocked, plain := subscribe(t, full), harness.Dial(t, addr), harness.Dial(t, full.Forward)
	if err := blocked.Send([]byte("XREAD BLOCK 0 STREAMS s $\r\n")); err != nil {
		t.Fatal(err)
	}
	var disk syscall.Statfs_t
	if err := syscall.Statfs(full.Dir, &disk); err != nil || disk.Bavail*uint64(disk.Bsize) >= 1<<40 {
		t.Skipf("the largest disk.reserve cannot make this disk full: %v", err)
	}
	expect(t, plain, "CONFIG SET disk.reserve 1tb", "+OK")
	expectSwitch(t, events, addr)
	expectClosed(t, blocked)
	expect(t, plain, "PING", "PONG")
}

func TestSentinelsStayInTheirDatacenter(t *testing.T) {
	t.Parallel()
	ring := harness.StartRing(t, 2, withSentinel("--dc", "eu"))
	remote := ring.Join(t, "remote", withSentinel("--dc", "us", "--name", "remote"))
	await(t, "a plan with the new node", func() bool {
		_, err := ring.Nodes[0].Run("admin", "ring", "plan", "--join", "remote", "--replicas", "eu=2,us=1")
		return err == nil
	})
	if out, err := ring.Nodes[0].Run("admin", "ring", "commit"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	agreed(t, []*harness.Node{remote})
	agreed(t, ring.Nodes)
}

func TestLeavingNodeMovesItsClients(t *testing.T) {
	t.Parallel()
	nodes := harness.StartRing(t, 3, withSentinel("--replicas", "2")).Nodes
	leaver, addr := agreed(t, nodes)
	events := subscribe(t, leaver)
	if out, err := leaver.Run("admin", "node", "leave"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	expectSwitch(t, events, addr)
}
