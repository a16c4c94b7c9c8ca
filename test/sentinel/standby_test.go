//go:build blackbox

package sentinel

import (
	"net"
	"regexp"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

// probe opens a connection as StackExchange.Redis does, and returns it with the reply to INFO replication.
func probe(t *testing.T, addr string) (*harness.Conn, string) {
	c := harness.Dial(t, addr)
	c.Do("SENTINEL", "MASTERS")
	return c, c.Do("INFO", "replication")
}

// addresses returns the addresses in a Sentinel's reply to StackExchange.Redis.
func addresses(t *testing.T, n *harness.Node, subcommand string) (all []string) {
	c, _ := probe(t, sentinelOf(t, n))
	defer c.Close()
	reply := c.Do("SENTINEL", subcommand, "mymaster")
	for _, found := range regexp.MustCompile(`ip\r\n\S+\s+(\S+)\s+\S+\s+port\s+\S+\s+(\d+)`).FindAllStringSubmatch(reply, -1) {
		all = append(all, net.JoinHostPort(found[1], found[2]))
	}
	return all
}

func TestStackExchangeFailsOverToAKnownReplica(t *testing.T) {
	t.Parallel()
	nodes := harness.StartRing(t, 3, withSentinel()).Nodes
	agreed(t, nodes)
	for _, n := range nodes {
		await(t, "the feature level", func() bool { return len(addresses(t, n, "REPLICAS")) == 2 })
	}
	old, standbys := addresses(t, nodes[0], "MASTER")[0], map[string]*harness.Conn{}
	for _, addr := range addresses(t, nodes[0], "REPLICAS") {
		standbys[addr], _ = probe(t, addr)
		expect(t, standbys[addr], "ROLE", "slave")
		expect(t, harness.Dial(t, addr), "ROLE", "master") // for other libraries
	}
	if _, info := probe(t, old); len(standbys) != 2 || !strings.Contains(info, "role:master") {
		t.Fatalf("%d replicas, and the master says %q", len(standbys), info)
	}
	var victim *harness.Node
	for _, n := range nodes {
		c, _ := probe(t, sentinelOf(t, n))
		if strings.Contains(c.Do("SENTINEL", "MASTERS"), c.Do("SENTINEL", "MYID")) {
			victim = n
		}
	}
	victim.Kill()
	var next string
	await(t, "another master", func() bool {
		next = strings.Join(addresses(t, without(nodes, victim)[0], "MASTER"), "")
		return standbys[next] != nil
	})
	expectClosed(t, standbys[next])
	victim.Start()
	agreed(t, nodes)
	c, _ := probe(t, next)
	expect(t, c, "ROLE", "master")
	for _, addr := range addresses(t, victim, "REPLICAS") {
		c, _ = probe(t, addr)
		expect(t, c, "ROLE", "slave")
	}
}
