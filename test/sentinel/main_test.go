//go:build blackbox

package sentinel

import (
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

const askAddress = "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"

func withSentinel(flags ...string) harness.Options {
	return harness.Options{Flags: append([]string{"--sentinel", "127.0.0.1:0", "--partition.slots", "1024"}, flags...)}
}

func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	harness.Until(t, time.Minute, what, done)
}

// sentinelOf returns the Sentinel address that a node has printed at its last start.
func sentinelOf(t *testing.T, n *harness.Node) string {
	t.Helper()
	var found []string
	await(t, "the Sentinel address", func() bool {
		log, _ := os.ReadFile(n.Log) // it is read again
		starts := strings.Split(string(log), "\n--- ")
		found = regexp.MustCompile(`sentinel +(\S+), master`).FindStringSubmatch(starts[len(starts)-1])
		return found != nil
	})
	return found[1]
}

// ask sends one command on a new connection. It returns "" if the connection is closed without a reply.
func ask(addr, command string) string {
	c, err := harness.Connect(addr)
	if err != nil {
		return ""
	}
	defer c.Close()
	_ = c.Send([]byte(command + "\r\n")) // then Receive fails too
	reply, _ := c.Receive()
	return string(reply)
}

// masterAt returns the address that a Sentinel names, or "".
func masterAt(sentinel string) string {
	if words := strings.Fields(ask(sentinel, askAddress)); len(words) == 5 {
		return net.JoinHostPort(words[2], words[4])
	}
	return ""
}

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

func expect(t *testing.T, c *harness.Conn, command, part string) {
	t.Helper()
	if got := c.Do(strings.Fields(command)...); !strings.Contains(got, part) {
		t.Fatalf("%s: %q, want %q", command, got, part)
	}
}

// receive returns the next reply or event, except events about replicas.
func receive(c *harness.Conn) ([]byte, error) {
	for {
		reply, err := c.Receive()
		if err != nil || !strings.Contains(string(reply), "\nslave ") {
			return reply, err
		}
	}
}

func expectClosed(t *testing.T, c *harness.Conn) {
	t.Helper()
	c.Timeout = time.Minute
	if reply, err := receive(c); err == nil || os.IsTimeout(err) {
		t.Fatalf("the connection is not closed: %q, %v", reply, err)
	}
}
